"""The workloads of Kubernetes manifests, with the flags and variables of their containers as written.

No script is interpreted, no ConfigMap is mounted, and variables are expanded only in an identity. What such
parts mention only shows that there is an election which was not read.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property

from analysis.grouping import group_by
from leadersim._addons.check.election import Location
from leadersim._addons.check.readers.documents import (
    UNKNOWN,
    ConfigDocument,
    ConfigEntry,
    ConfigNode,
    printable,
)

VARIABLE = '{{name: {name}, value: "{value}"}}'
"""The syntax of an environment variable in a manifest."""

_SWITCH = re.compile(r"-+((enable|disable)-.*|.*(elect|election)|debug)")
_TYPOGRAPHIC_FLAG = re.compile(r"-?[\u2010-\u2015\u2212]+-?\w|[\u2018-\u201f]-")
_SCRIPT = re.compile(r"(^|/)((ba|a|da|z)?sh|env)$|\.sh$")
_LEASE_SETTING = re.compile(
    r"(?i)leader.?elect(ion)?(config)?[\"']?[:=]|--[a-z-]{0,20}leader.?elect"
    r"|\blease.?duration|renew.?deadline|(?-i:LEADER_ELECT)|kube-(scheduler|controller-manager) --"
)
_WITHOUT_SETTINGS = ("metadata", "status", "rules", "roleRef", "subjects")
_REFERENCE = re.compile(r"\$\(([\w.-]+)\)")
_SHARED_FIELDS = ("metadata.namespace", "spec.serviceAccountName")
_EXPANDED_MAX = 300
"""Variables that refer to each other could otherwise grow exponentially."""


@dataclass
class Container:
    """One container of a workload.

    Attributes:
        name: Its name, after those of its namespace and its workload.
        node: Its specification.
        executable: The name of its program, without the folder. It is empty if the image decides.
        subcommand: The first argument that is neither a flag nor the value of one.
        flags: Its flags, in their order.
        variables: Its environment by name, without what `envFrom` adds.
        expanded: The values of `variables` after `expand`.
        is_literal: Whether the program gets exactly these flags. A script or a variable can add others.
        mistyped: Its arguments that look like flags, but begin with a dash or a quote from a word processor.
    """

    name: str
    node: ConfigNode
    executable: str = ""
    subcommand: str = ""
    flags: list[ConfigEntry] = field(default_factory=list)
    variables: dict[str, ConfigEntry] = field(default_factory=dict)
    expanded: dict[str, str] = field(default_factory=dict)
    is_literal: bool = True
    mistyped: list[ConfigNode] = field(default_factory=list)

    @property
    def image(self) -> str:
        """Its image, with the tag."""
        return self.node["image"].text

    @property
    def version(self) -> tuple[int, int] | None:
        """The major and minor version in the tag. A digest or a variable may be of any age, and is 0.0."""
        if tag := re.search(r":v?(\d{1,4})\.(\d{1,4})", self.image.rpartition("/")[2]):
            return int(tag[1]), int(tag[2])
        return (0, 0) if re.search("[@$]", self.image.rpartition("/")[2]) else None

    def expand(self, text: str) -> str:
        """Replace each `$(NAME)`, so that the text contains UNKNOWN if it can differ between the pods.

        A name stands for a value that is not known but is the same in all pods. That includes a variable
        that `env` lacks, because Kubernetes takes it from `envFrom` or leaves the reference as it is.
        """
        return _REFERENCE.sub(lambda match: self.expanded.get(match[1], match[1]), text[:_EXPANDED_MAX])


@dataclass(eq=False)
class Resource:
    """A Kubernetes object, or the configuration file of a component, which also has a `kind`."""

    node: ConfigNode
    document: ConfigDocument

    @property
    def kind(self) -> str:
        """Its kind, such as Deployment."""
        return self.node["kind"].text

    @cached_property
    def name(self) -> str:
        """Its name, as other objects refer to it."""
        return self.node["metadata"]["name"].text

    @property
    def location(self) -> Location:
        """Its first line."""
        return self.node.location

    @property
    def pod(self) -> ConfigNode:
        """The specification of its pods. It is empty unless the object is a workload."""
        pod = self.node["spec"]["template"]["spec"] or self.node["spec"]
        return pod if pod["containers"].items else ConfigNode()

    @property
    def is_job(self) -> bool:
        """Whether its pods run only for a while."""
        return self.pod["restartPolicy"].text in ("Never", "OnFailure")

    @cached_property
    def grants_leases(self) -> bool:
        """Whether it is a role that may change Leases, or change anything for the sake of an election."""
        for rule in self.node["rules"].items:
            is_about_leases = any(resource.text == "leases" for resource in rule["resources"].items)
            may_write = any(verb.text in ("update", "patch", "*") for verb in rule["verbs"].items)
            if may_write and (is_about_leases or "leader" in self.name):
                return True
        return False

    def label(self, container: str = "") -> str:
        """Return the name of its election. The pods of one ReplicaSet get the same."""
        metadata = self.node["metadata"]
        names = metadata["namespace"].text, metadata["generateName"].text.rstrip("-") or self.name, container
        return "/".join(dict.fromkeys(printable(name) for name in names if name))

    def may_be_in(self, namespace: ConfigNode) -> bool:
        """Return whether it is in a namespace, or one of the two is left to `kubectl`."""
        return len({self.node["metadata"]["namespace"].text, namespace.text} - {""}) < 2

    def read_containers(self) -> Iterator[Container]:
        """Yield the containers that keep running, which include the sidecars among the init containers."""
        sidecars = [node for node in self.pod["initContainers"].items if node["restartPolicy"]]
        for node in self.pod["containers"].items + sidecars:
            container = Container(self.label(node["name"].text), node)
            for variable in node["env"].items:
                value = variable.with_text(UNKNOWN) if variable["valueFrom"] else variable["value"]
                if value:
                    name = variable["name"].text
                    container.variables[name] = ConfigEntry(name, value, VARIABLE)
                    container.expanded[name] = _expand_variable(variable, container)
            _read_command(container)
            yield container


def _expand_variable(variable: ConfigNode, container: Container) -> str:
    """Return the value of an entry of `env`, in the form of `Container.expand`."""
    pod_field = variable["valueFrom"]["fieldRef"]["fieldPath"].text
    if pod_field and pod_field not in _SHARED_FIELDS:
        return UNKNOWN
    if variable["valueFrom"]:
        return variable["name"].text[:_EXPANDED_MAX]
    return container.expand(variable["value"].text)[:_EXPANDED_MAX]


def _read_command(container: Container) -> None:
    """Split the command line, and find out whether it is literal.

    `[/manager, --port=$(PORT)]` is literal, because the variable can change only one value.
    `[/manager, $(MORE)]`, `[/start.sh, --a]`, `[sh, -c, "manager --a"]` and `[manager, --, --a]` are not.
    """
    words = container.node["command"].as_list + container.node["args"].as_list
    # Without a `command`, the first argument may name the program.
    if words and (container.node["command"] or re.match(r"/|\./|kube-|(ba)?sh$", words[0].text)):
        container.is_literal = not _SCRIPT.search(words[0].text)
        container.executable = words.pop(0).text.rpartition("/")[2]
    is_value = False
    for word, following in zip(words, [*words[1:], ConfigNode()], strict=False):
        name, equals, value = word.text.partition("=")
        hides_flags = name == "--" or re.search(r"\s--", word.text) or _SCRIPT.search(name)
        if hides_flags or "$" in name:
            container.is_literal = False
        elif _TYPOGRAPHIC_FLAG.match(name):
            container.mistyped.append(word)
        elif name.startswith("-"):
            written = word.with_text(value if equals else following.text)
            container.flags.append(ConfigEntry(name, written, is_bare=not equals))
        elif not is_value:
            container.subcommand = container.subcommand or word.text
        is_value = name.startswith("-") and not equals and not _SWITCH.fullmatch(name)


class Manifests:
    """The Kubernetes objects of one deployment."""

    def __init__(self, documents: list[ConfigDocument]) -> None:
        self.resources = [
            Resource(node, document)
            for document in documents
            for node in document.root["items"].items or [document.root]
            if node["kind"].text not in ("", "CustomResourceDefinition", "Secret", "Lease")
        ]
        self._by_kind = group_by(self.resources, lambda resource: resource.kind)

    def find(self, kind: str, user: Resource, name: str | None = None) -> list[Resource]:
        """Return the objects of a kind in the namespace of `user`, or only those with a name."""
        user.document.budget.spend(len(self._by_kind.get(kind, [])) // 10)
        return [
            resource
            for resource in self._by_kind.get(kind, [])
            if name in (None, resource.name) and resource.may_be_in(user.node["metadata"]["namespace"])
        ]

    def has_owner(self, resource: Resource) -> bool:
        """Return whether an object is a copy of the template of a workload in these manifests."""
        return any(
            owner.pod
            for reference in resource.node["metadata"]["ownerReferences"].items
            for owner in self.find(reference["kind"].text, resource, reference["name"].text)
        )

    def find_autoscaler(self, workload: Resource) -> ConfigNode:
        """Return the specification of a workload's HorizontalPodAutoscaler, or an empty node."""
        for autoscaler in self.find("HorizontalPodAutoscaler", workload):
            target = autoscaler.node["spec"]["scaleTargetRef"]
            if (target["kind"].text, target["name"].text) == (workload.kind, workload.name):
                return autoscaler.node["spec"]
        return ConfigNode()

    def find_roles(self, workload: Resource) -> Iterator[Resource]:
        """Yield the roles of the service account of a workload."""
        account = (workload.pod["serviceAccountName"] or workload.pod["serviceAccount"]).text or "default"
        for kind in ("Role", "ClusterRole"):
            yield from self.find(kind, workload, account)  # its binding may be in another file
            for binding in self._by_kind.get(f"{kind}Binding", []):
                workload.document.budget.spend(1 + len(binding.node["subjects"].items) // 2)
                role = binding.node["roleRef"]
                for subject in binding.node["subjects"].items:
                    if subject["name"].text == account and workload.may_be_in(subject["namespace"]):
                        yield from self.find(role["kind"].text, binding, role["name"].text)


def mentions(node: ConfigNode, pattern: re.Pattern[str] = _LEASE_SETTING) -> bool:
    """Return whether an object or a container has a pattern, by default that of a setting for a Lease."""
    content = ConfigNode(keys={key: part for key, part in node.keys.items() if key not in _WITHOUT_SETTINGS})
    return any(pattern.search(f"{key[-100:]}: {part.text}") for key, part in content.walk())
