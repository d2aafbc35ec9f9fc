"""Turns the resource of an operator, which `check` refuses, into the command that checks its values.

The resource itself cannot be checked, because each release of an operator has defaults of its own.
"""

from collections.abc import Iterable, Iterator

from leadersim._addons.check.election import FileSetting
from leadersim._addons.check.readers import etcd, hashicorp, patroni, sentinel, zookeeper
from leadersim._addons.check.readers.documents import ConfigEntry, ConfigNode, write_call
from leadersim._addons.check.readers.draft import Draft, letters, value_of
from leadersim._addons.check.readers.manifests import Resource
from protocols.common.quorum import majority
from sim.syntax.quantities import write_duration

_KINDS = {
    "etcd": ("ClusterConfiguration", "Etcd", "EtcdCluster"),
    "patroni": ("PerconaPGCluster", "PostgresCluster", "postgresql", "SGCluster"),
    "sentinel": ("RedisFailover", "RedisSentinel"),
    "vault": ("Vault", "VaultService"),
    "zookeeper": ("ZooKeeper", "Zookeeper", "ZookeeperCluster"),
}
"""The resources from which an operator or an installer creates a cluster of each system."""
_DEFAULTS = {
    "etcd": etcd.read_member,
    "patroni": patroni.take_defaults,
    "sentinel": sentinel.take_defaults,
    "vault": hashicorp.take_defaults,
    "zookeeper": zookeeper.take_defaults,
}
_SIZES = ("replicas", "size", "clusterSize", "numberOfInstances", "instances", "nodes")


def find_system(resource: Resource) -> str:
    """Return the system whose cluster an operator creates from this object, or ""."""
    if resource.kind.startswith(("Redis", "Valkey")) and resource.node["spec"]["sentinel"]:
        return "sentinel"
    return next((system for system, kinds in _KINDS.items() if resource.kind in kinds), "")


def suggest_command(resource: Resource, system: str) -> str:
    """Return advice with the command that checks the values in this object, without a final full stop."""
    draft = _DEFAULTS[system](Draft.without_file(system))
    values = _read_sizes(resource) | find_values(draft, _list_entries(resource.node["spec"] or resource.node))
    needed = [key for key in (*draft.sizes, *draft.settings) if key in values or key in draft.missing]
    settings = draft.sizes | draft.settings
    placeholders = {key: "N" if settings[key].unit == "count" else "TIME" for key in needed}
    call = write_call(system, {key: values.get(key, placeholders[key]) for key in needed})

    advice = f"Or check its values with `{call}`"
    if any(key not in values for key in needed):
        advice += ", after replacing the words in capitals"
    advice += ". Add any timeout that the operator sets by default"
    if system == "patroni":
        advice += ". The results are then for etcd as the DCS, and may not hold for the Kubernetes API"
    return advice


def find_values(draft: Draft, entries: Iterable[ConfigEntry]) -> dict[str, str]:
    """Return the entries that are settings of a draft, as `--set` takes them."""
    values = {}
    for entry in entries:
        for key, setting in draft.settings.items():
            if letters(entry.name) == letters(key) and (text := _write_value(entry, setting)):
                values[key] = text
    return values


def _read_sizes(resource: Resource) -> dict[str, str]:
    spec = resource.node["spec"]
    members = _find_size(spec["sentinel"] or spec)
    servers_of_redis = _find_size(spec["redis"])
    sizes = {}
    if members:
        sizes["members"] = members
    if servers_of_redis:
        sizes["replicas"] = servers_of_redis - 1  # one is the master
    if members and resource.kind == "RedisFailover":  # which has no setting for it
        sizes["quorum"] = majority(members)
    return {key: str(size) for key, size in sizes.items()}


def _find_size(block: ConfigNode) -> int | None:
    return next(filter(None, (block[name].count for name in _SIZES)), None)


def _list_entries(block: ConfigNode) -> Iterator[ConfigEntry]:
    """Yield what may be settings: `tickTime: 2000`, `name` with `value`, and lines such as `quorum 2`."""
    for key, node in block.walk():
        yield ConfigEntry(key, node)
        yield ConfigEntry(node["name"].text, node["value"])
        for line in node.text.splitlines():
            if words := line.replace("=", " ").replace(":", " ").split():
                name = next((word for word in words if word != "sentinel"), "")
                yield ConfigEntry(name, node.with_text(words[-1]))


def _write_value(entry: ConfigEntry, setting: FileSetting) -> str:
    """Return a value as `--set` takes it, or "" if it is not one of this setting."""
    if setting.words:
        word = entry.node.text.lower()
        return word if word in setting.words else ""
    value = value_of(entry, setting.unit)
    if value is None:
        return ""
    return setting.text(value) if setting.unit in ("count", "flag") else write_duration(value)
