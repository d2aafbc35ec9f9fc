"""Finds the servers in manifests, Compose files and environment files, beside which no check may pass.

An image, an operator or an init container makes the configuration of a server only when it starts.
"""

import re
from collections.abc import Collection, Iterator

from leadersim._addons.check.readers import hashicorp, operators
from leadersim._addons.check.readers.documents import (
    ConfigDocument,
    ConfigNode,
    Unreadable,
    printable,
    suggest_system,
    write_call,
)
from leadersim._addons.check.readers.draft import Draft
from leadersim._addons.check.readers.files import InputFile
from leadersim._addons.check.readers.manifests import Container, Manifests, Resource, mentions


def _compile_signs(image: str, setting: str) -> re.Pattern[str]:
    return re.compile(
        rf"^image: (\S*[-_/])?({image})([-_](server|cluster|node|enterprise|amd64|arm64))?($|[:@])|{setting}"
    )


_SIGNS = {
    "etcd": _compile_signs("etcd", "initial-cluster|ETCD_INITIAL_CLUSTER|listen-peer-urls|election-timeout"),
    "zookeeper": _compile_signs("zookeeper", "tickTime|ZOO_SERVERS"),
    "nomad": _compile_signs("nomad", r"nomad agent|^nomad\.hcl"),
    "consul": _compile_signs("consul", "bootstrap[-_]expect|raft_multiplier"),
    "vault": _compile_signs("vault|openbao", r'storage"?[\s:{]+"(raft|consul)"'),
    "patroni": _compile_signs(r"patroni|spilo[\w-]{0,20}", "PATRONI_(SCOPE|CONFIG)|loop_wait|restapi:"),
    "sentinel": _compile_signs(
        "sentinel", r"sentinel monitor|--sentinel($|\s)|^(command|args): \S*(redis|valkey)-sentinel($|\s)"
    ),
}
"""The images of each system, and words that only the configuration of its servers has."""

_VARIABLES = {
    "etcd": "ETCD_",
    "zookeeper": "ZOO_|ZOOKEEPER_|ZK_",
    "nomad": "NOMAD_",
    "consul": "CONSUL_",
    "vault": "VAULT_|BAO_",
    "patroni": "PATRONI_",
    "sentinel": "(REDIS_|VALKEY_)?SENTINEL_",
}
"""How the environment variables of each system begin."""
_ASSIGNMENT = re.compile(r"(export +)?([A-Z][A-Z0-9_]*) *=")

_CHARTS = ("HelmRelease", "HelmChart", "HelmChartConfig", "Application", "ApplicationSet")


def explain_installer(resource: Resource) -> str:
    """Return why an object is not read if another program installs what it describes, or else ""."""
    kind = resource.kind
    if kind in _CHARTS:
        return f"this {kind} was not checked; pass what it installs, as `helm template` prints it"
    if (resource.node["apiVersion"].text, kind) == ("postgresql.cnpg.io/v1", "Cluster"):
        return "this Cluster was not checked, because CloudNativePG's failover has no model; leave it out"
    if system := operators.find_system(resource):
        advice = "leave it out, and pass the files that are made from it"
        command = operators.suggest_command(resource, system)
        return f"this {printable(kind)} was not checked; {advice}. {command}"
    return ""


def find_old_servers(manifests: Manifests, others: list[ConfigDocument]) -> dict[ConfigNode, Draft]:
    """Return a refused election for each container, also of a Compose file, that is older than its model.

    The usual advice to name the system instead would lead to a pass that says nothing about this release.
    """
    containers = [
        (resource.document, node) for resource in manifests.resources for node in _list_servers(resource)
    ]
    for document in others:
        containers += [(document, service) for service in document.root["services"].keys.values()]
    drafts = {}
    for document, container in containers:
        if draft := hashicorp.read_old_image(document, container["image"]):
            drafts[container] = draft
    return drafts


def _list_servers(resource: Resource) -> list[ConfigNode]:
    """Return the containers of an object that may be servers."""
    if resource.is_job:
        return []
    return [container.node for container in resource.read_containers() if not _is_vault_agent(container)]


def find_unread(manifests: Manifests, controllers: Collection[ConfigNode]) -> Iterator[Unreadable]:
    """Yield each installer, and the first sign of each system outside the containers of `controllers`."""
    unseen = dict(_SIGNS)
    for resource in manifests.resources:
        if reason := explain_installer(resource):
            yield Unreadable(resource.location, reason)
            continue
        parts = [resource.node] if resource.kind == "ConfigMap" else _list_servers(resource)
        for part in parts:
            system = next((name for name, signs in unseen.items() if mentions(part, signs)), None)
            if system and part not in controllers:
                del unseen[system]
                yield Unreadable(
                    part.location,
                    f"this looks like {system}, which was not checked: manifests are read only for "
                    f"Kubernetes controllers. Leave it out, and {suggest_system(system)}",
                )


def explain_format(file: InputFile) -> str:
    """Return what to do about a Compose file or an environment file, or "" for any other file."""
    services = file.root["services"]
    lines = [line.strip() for line in file.text.split("\n")]
    assignments = [_ASSIGNMENT.match(line) for line in lines if line and not line.startswith("#")]
    if any(service["image"] or service["build"] for service in services.keys.values()):
        kind = "Compose files"
        systems = [system for system, signs in _SIGNS.items() if mentions(services, signs)]
    elif (assignments and assignments[0]) or file.name.endswith(".env"):
        kind = "environment files"
        names = "\n".join(assignment[2] for assignment in assignments if assignment)
        systems = [system for system, start in _VARIABLES.items() if re.search(f"(?m)^({start})", names)]
    else:
        return ""
    calls = " and ".join(f"`{write_call(system)}`" for system in systems or ["etcd"])
    return f"{kind} are not read; name the system, and give its values, as in {calls}"


def _is_vault_agent(container: Container) -> bool:
    """Return whether a container is the client of Vault, a common sidecar with the image of the server."""
    return "vault" in container.image and container.subcommand == "agent"
