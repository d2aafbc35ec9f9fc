"""What Kubernetes objects say about a workload: how many pods run, and whether they may hold a Lease."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property

from leadersim._check.readers.documents import ConfigDocument, ConfigNode


class Objects:
    """The Kubernetes objects of one deployment."""

    def __init__(self, documents: list[ConfigDocument]) -> None:
        self.by_kind: defaultdict[str, list[ConfigNode]] = defaultdict(list)
        for document in documents:
            for node in (document.root, *document.root["items"].items):
                self.by_kind[node["kind"].text].append(node)

    def get(self, kind: str, name: str, user: ConfigNode) -> ConfigNode:
        """Return the object that `user` refers to, or an empty node if it is not clear which that is."""
        found = _nearest([node for node in self.by_kind[kind] if node["metadata"]["name"].text == name], user)
        return found[0] if len(found) == 1 else ConfigNode()


def _nearest(nodes: list[ConfigNode], user: ConfigNode) -> list[ConfigNode]:
    nodes = [node for node in nodes if _may_share_namespace(node["metadata"], user["metadata"])]
    return [node for node in nodes if node.location.file == user.location.file] or nodes


def _may_share_namespace(one: ConfigNode, other: ConfigNode) -> bool:
    return len({one["namespace"].text, other["namespace"].text} - {""}) < 2


@dataclass(frozen=True, eq=False)
class KubernetesWorkload:
    """An object, such as a Deployment, with the specification of its pods."""

    owner: ConfigNode
    pod: ConfigNode
    objects: Objects

    @property
    def kind(self) -> str:
        """The kind of the object."""
        return self.owner["kind"].text

    @property
    def is_job(self) -> bool:
        """Whether its pods run only for a while."""
        return self.pod["restartPolicy"].text in ("Never", "OnFailure")

    @property
    def autoscaler(self) -> ConfigNode:
        """The specification of its HorizontalPodAutoscaler, if it has one."""
        for node in _nearest(self.objects.by_kind["HorizontalPodAutoscaler"], self.owner):
            target = node["spec"]["scaleTargetRef"]
            if (target["kind"].text, target["name"].text) == (self.kind, self.owner["metadata"]["name"].text):
                return node["spec"]
        return ConfigNode()

    @property
    def written_replicas(self) -> ConfigNode:
        """The smallest number of pods, if it is written."""
        return self.autoscaler["minReplicas"] or self.owner["spec"]["replicas"]

    @cached_property
    def services(self) -> list[str]:
        """The names of the Services that lead to its pods. One of its own name may be in another file."""
        spec = self.owner["spec"]
        labels = (spec["template"] or self.owner)["metadata"]["labels"]
        names = [self.owner["metadata"]["name"], spec["serviceName"]]
        for service in self.objects.by_kind["Service"]:
            selector = service["spec"]["selector"].keys
            if selector and all(labels[key].text == node.text for key, node in selector.items()):
                names.append(service["metadata"]["name"])
        return [name.text for name in names if name]

    @property
    def config_maps(self) -> list[str]:
        """The names of the ConfigMaps among its volumes."""
        volumes = self.pod.all("volumes") + self.pod.all("volumes", "projected", "sources")
        return [name for volume in volumes if (name := volume["configMap"]["name"].text)]

    @property
    def has_all_files(self) -> bool:
        """Whether it mounts ConfigMaps, all of which are among the objects."""
        return bool(self.config_maps) and all(
            self.objects.get("ConfigMap", name, self.owner) for name in self.config_maps
        )

    @property
    def preparing_containers(self) -> list[ConfigNode]:
        """The init containers that can leave files for the others."""
        read_only = {
            volume["name"].text
            for volume in self.pod["volumes"].items
            if volume["configMap"] or volume["secret"]
        }
        shared = {name.text for name in self.pod.all("containers", "volumeMounts", "name")} - read_only
        return [
            container
            for container in self.pod["initContainers"].items
            if any(name.text in shared for name in container.all("volumeMounts", "name"))
        ]

    def file(self, name: str) -> ConfigNode:
        """Return the content of a file in one of its ConfigMaps."""
        found = (
            self.objects.get("ConfigMap", config_map, self.owner)["data"][name]
            for config_map in self.config_maps
        )
        return next(filter(None, found), ConfigNode())

    @property
    def may_write_leases(self) -> bool:
        """Whether a role of its service account allows to change Leases, or is named after an election."""
        return any(
            (
                "leader" in role["metadata"]["name"].text
                or "leases" in (resource.text for resource in rule["resources"].items)
            )
            and any(verb.text in ("update", "patch", "*") for verb in rule["verbs"].items)
            for role in self._roles()
            for rule in role["rules"].items
        )

    def _roles(self) -> Iterator[ConfigNode]:
        account = (self.pod["serviceAccountName"] or self.pod["serviceAccount"]).text or "default"
        for kind in ("Role", "ClusterRole"):
            yield self.objects.get(kind, account, self.owner)  # its binding may be in another file
            for binding in self.objects.by_kind[f"{kind}Binding"]:
                subjects = (
                    subject for subject in binding["subjects"].items if subject["name"].text == account
                )
                if any(_may_share_namespace(subject, self.owner["metadata"]) for subject in subjects):
                    role = binding["roleRef"]
                    yield self.objects.get(role["kind"].text, role["name"].text, binding)
