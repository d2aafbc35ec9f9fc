"""Requests to the Kubernetes API server."""

import json
import re
import ssl
from collections.abc import Iterator
from http.client import HTTPConnection, HTTPSConnection
from typing import Any

LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
MAPS = "/api/v1/namespaces/default/configmaps"
ENDPOINTS = "/api/v1/namespaces/default/endpoints"
MERGE, STRATEGIC, JSON_PATCH = (
    f"application/{kind}-patch+json" for kind in ("merge", "strategic-merge", "json")
)
UID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")


class Api:
    """A client that remembers the versions of objects, and replaces what differs between runs."""

    def __init__(self, host: str, port: int) -> None:
        self.connection = HTTPConnection(host, port)
        if host == "127.0.0.1":  # the real server has only TLS
            self.connection = HTTPSConnection(host, port, context=ssl._create_unverified_context())
        self.versions: list[str] = []
        self.uid = ""

    def __call__(
        self, label: str, method: str, path: str, body: Any = None, kind: str = "application/json"
    ) -> Any:
        headers = {"Authorization": "Bearer token", "Content-Type": kind}
        self.connection.request(method, path, None if body is None else json.dumps(body), headers)
        response = self.connection.getresponse()
        answer = json.load(response)
        if response.status >= 400:
            said = answer["message"] if answer.get("reason") in ("NotFound", "AlreadyExists") else None
            return label, response.status, answer.get("reason"), said
        for item in answer.get("items", [answer]):
            self._normalize(item["metadata"])
        if "items" in answer:
            del answer["metadata"]
        return label, response.status, json.loads(UID.sub("UID", json.dumps(answer)))

    def _normalize(self, metadata: dict[str, Any]) -> None:
        if metadata:
            metadata.pop("managedFields", None)  # for server-side apply, which is refused
            self.uid, version = metadata["uid"], metadata["resourceVersion"]
            self.versions += [version] * (version not in self.versions)
            metadata["resourceVersion"] = self.versions.index(version)
            metadata["creationTimestamp"] = re.sub(r"\d", "0", metadata["creationTimestamp"])


def named(name: str = "a", **metadata: Any) -> dict[str, Any]:
    return {"metadata": {"name": name, **metadata}}


def held(holder: Any, **metadata: Any) -> dict[str, Any]:
    return named(**metadata) | {"spec": {"holderIdentity": holder}}


def _preconditions(ask: Api) -> Iterator[Any]:
    a, versions = f"{LEASES}/a", ask.versions
    for method in ("GET", "PATCH", "DELETE"):
        yield ask(f"{method} of nothing", method, a, {} if method == "PATCH" else None, MERGE)
    yield ask("create", "POST", LEASES, held("n1"))
    yield ask("create again", "POST", LEASES, held("n2"))
    yield ask("update", "PUT", a, held("n2", resourceVersion=versions[-1]))
    yield ask("update that changes nothing", "PUT", a, held("n2", resourceVersion=versions[-1]))
    yield ask("stale update", "PUT", a, held("n3", resourceVersion=versions[0]))
    yield ask("update without a version", "PUT", a, held("n3"))
    yield ask("update of another uid", "PUT", a, held("n3", resourceVersion=versions[-1], uid="other"))
    yield ask("update of another name", "PUT", a, held("n3", name="b", resourceVersion=versions[-1]))
    for kind in (MERGE, STRATEGIC):
        yield ask(f"stale {kind}", "PATCH", a, held("n3", resourceVersion=versions[0]), kind)
        yield ask(f"current {kind}", "PATCH", a, held(kind, resourceVersion=versions[-1]), kind)
        yield ask(f"{kind} of another uid", "PATCH", a, held("n3", uid="other"), kind)
        yield ask(f"{kind} without a version", "PATCH", a, {"spec": {"leaseTransitions": len(kind)}}, kind)
        yield ask(f"{kind} with nulls", "PATCH", a, held(None, labels={"x": "1", "y": None}), kind)
        yield ask(f"{kind} with a null version", "PATCH", a, held("n4", resourceVersion=None), kind)
    yield ask("patch that changes nothing", "PATCH", a, {}, MERGE)
    yield ask("patch without its media type", "PATCH", a, {})
    take, version = {"op": "add", "path": "/spec/holderIdentity", "value": "n5"}, "/metadata/resourceVersion"
    for op, index in (("test", 0), ("replace", 0), ("test", -1)):
        patch = [{"op": op, "path": version, "value": versions[index]}, take]
        yield ask(f"JSON patch: {op} version {index}", "PATCH", a, patch, JSON_PATCH)
    yield ask("JSON patch of a missing path", "PATCH", a, [{"op": "remove", "path": "/spec/x"}], JSON_PATCH)
    yield ask("JSON patch that is an object", "PATCH", a, {}, JSON_PATCH)
    yield ask("merge patch that is a list", "PATCH", a, [take], MERGE)
    yield ask("list", "GET", LEASES)
    yield ask("stale delete", "DELETE", a, {"preconditions": {"resourceVersion": versions[0]}})
    yield ask("delete of another uid", "DELETE", a, {"preconditions": {"uid": "other"}})
    old = {"resourceVersion": versions[-1], "uid": ask.uid}
    yield ask("delete", "DELETE", a, {"preconditions": old})
    yield ask("update of a deleted Lease", "PUT", a, held("n1", **old))
    yield ask("update of a deleted Lease, without its uid", "PUT", a, held("n1", resourceVersion=versions[0]))
    yield ask("delete of its predecessor", "DELETE", a, {"preconditions": {"uid": old["uid"]}})
    yield ask("delete without a body", "DELETE", a)
    yield ask("create with a version", "POST", LEASES, held("n1", resourceVersion="5"))


def _validation(ask: Api) -> Iterator[Any]:
    specs: list[dict[str, Any]] = [
        {"leaseDurationSeconds": 0}, {"leaseDurationSeconds": 1.5}, {"leaseDurationSeconds": "15"},
        {"leaseTransitions": -1}, {"leaseTransitions": 1 << 31}, {"holderIdentity": 7},
        {"holder_identity": "n1"},
        {"renewTime": "2024-01-02T03:04:05Z"}, {"renewTime": "2024-01-02T03:04:05.123456"},
        {"renewTime": "2024-01-02T03:04:05.123456+01:00", "acquireTime": None, "holderIdentity": ""},
    ]  # fmt: skip
    for number, spec in enumerate(specs):
        yield ask(f"spec {spec}", "POST", LEASES, named(f"v{number}") | {"spec": spec})
    for body in (named("Not_a_name"), {}, named("c", namespace="other"), named("c", annotations={"a": 1})):
        yield ask(f"create {body}", "POST", LEASES, body)
    yield ask("create of another kind", "POST", LEASES, named("c") | {"kind": "ConfigMap"})


def _other_kinds(ask: Api) -> Iterator[Any]:
    for path in (MAPS, ENDPOINTS):
        yield ask("update of nothing", "PUT", f"{path}/a", named())
        yield ask("create", "POST", path, named(annotations={"leader": "n1"}, labels={}))
        yield ask("update without a version", "PUT", f"{path}/a", named(annotations={"leader": "n2"}))
        yield ask("stale update", "PUT", f"{path}/a", named(resourceVersion=ask.versions[0]))
        yield ask("delete", "DELETE", f"{path}/a", {})
    yield ask("data", "POST", MAPS, named() | {"data": {"k": "v"}})
    yield ask("data that is not text", "PATCH", f"{MAPS}/a", {"data": {"k": 1}}, MERGE)


def dialogue(host: str, port: int) -> Iterator[Any]:
    ask = Api(host, port)
    for part in (_preconditions, _validation, _other_kinds):
        yield from part(ask)
