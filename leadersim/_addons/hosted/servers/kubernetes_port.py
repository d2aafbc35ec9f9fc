"""The part of the Kubernetes API server that leader election needs: objects with optimistic concurrency.

It has no authentication and no controllers, and every namespace exists. Like the real server, it drops fields
that the API does not define. `validation/servers` compares its answers with those of kube-apiserver 1.34.
"""

import asyncio
import json
import re
import uuid  # noqa: TID251  the hosted version, which draws from the seed
from collections import defaultdict
from datetime import UTC, datetime
from functools import cache, partial
from itertools import count
from typing import Any, NamedTuple
from urllib.parse import parse_qsl, urlsplit

import jsonpatch

from leadersim._addons.hosted.origins import origins_of
from leadersim._addons.hosted.scheduler import program
from leadersim._addons.hosted.servers.http_connection import HttpConnection, HttpRequest
from leadersim._addons.hosted.servers.locks import find_client, serve_deletions
from leadersim._addons.hosted.servers.refusal import refuse
from leadersim._addons.hosted.stdlib.files import FileSystem
from protocols.api import NodeId

Object = dict[str, Any]
PORTS = 443, 6443, 8080
"""Those of the Service `kubernetes`, of kube-apiserver itself, and of clients that have no configuration."""
_PATH = re.compile(r"/apis?/(?P<version>.+)/namespaces/(?P<space>[^/]+)/(?P<plural>[^/]+)/?(?P<name>[^/]*)")
_NAME = re.compile(r"[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*")
_MICRO_TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}(Z|[+-]\d\d:\d\d)")
_CODES = {
    "BadRequest": 400,
    "NotFound": 404,
    "Conflict": 409,
    "AlreadyExists": 409,
    "UnsupportedMediaType": 415,
    "Invalid": 422,
    "": 500,
}
_WITHOUT_EFFECT = (
    "pretty",
    "fieldManager",
    "timeout",
    "timeoutSeconds",
    "gracePeriodSeconds",
    "propagationPolicy",
)
"""Options that change nothing here: requests take no time, and these objects have no dependents."""

# A schema is a type, or a dict of the schemas of the fields. None marks a field that is not implemented.
_METADATA = {
    **dict.fromkeys(("name", "namespace", "uid", "resourceVersion"), str),
    **dict.fromkeys(("labels", "annotations"), dict),
    **dict.fromkeys(("generateName", "finalizers", "ownerReferences", "deletionTimestamp")),
}
_LEASE_SPEC = {
    "holderIdentity": str,
    "leaseDurationSeconds": int,
    "leaseTransitions": int,
    "acquireTime": datetime,
    "renewTime": datetime,
    "strategy": None,
    "preferredHolder": None,
}


class ObjectKind(NamedTuple):
    """A kind of object, and what a PUT may do to it (its REST strategy in Kubernetes)."""

    name: str
    version: str
    schema: dict[str, Any]
    create_on_update: bool
    unconditional_update: bool


_KINDS = {
    "leases": ObjectKind("Lease", "coordination.k8s.io/v1", {"spec": _LEASE_SPEC}, True, False),
    "configmaps": ObjectKind(
        "ConfigMap", "v1", {"data": dict, "binaryData": dict, "immutable": None}, False, True
    ),
    "endpoints": ObjectKind("Endpoints", "v1", {"subsets": None}, True, True),
}


class StatusError(Exception):
    """A request failed. The arguments are the reason and the message of its Status."""


def _decoded(value: Any, schema: Any, name: str) -> Any:
    """Return `value` as the server stores it. Raise ValueError if it has the wrong type."""
    if isinstance(schema, dict) and isinstance(value, dict):
        return _decoded_fields(value, schema)
    if schema is None:
        if value:
            refuse("kubernetes", f"the field {name}")
        return {}
    if schema is datetime and _MICRO_TIME.fullmatch(str(value)):
        return f"{datetime.fromisoformat(value).astimezone(UTC):%Y-%m-%dT%H:%M:%S.%fZ}"
    if type(value) is not schema or (schema is int and not -(1 << 31) <= value < 1 << 31):
        raise ValueError(f"cannot unmarshal {value!r} into the field {name}")
    if schema is dict:  # a map of strings, such as labels
        strings = dict.fromkeys(value, "")
        for key, item in value.items():
            if item is not None:
                strings[key] = _decoded(item, str, name)
        return strings
    return value


def _decoded_fields(given: Object, schema: dict[str, Any]) -> Object:
    """Return the fields that `schema` defines, except those that are null or empty objects."""
    fields = {}
    for name, field_schema in schema.items():
        if given.get(name) is None:
            continue
        field = _decoded(given[name], field_schema, name)
        if field != {}:
            fields[name] = field
    return fields


def _merged(old: Any, new: Any) -> Any:
    """Apply the JSON merge patch `new` to `old` (RFC 7386).

    A strategic merge patch differs only in its directives, and for lists, which these objects do not have.
    """
    if not isinstance(new, dict):
        return new
    if directives := [name for name in new if name.startswith("$")]:
        refuse("kubernetes", f"the patch directive {directives[0]}")
    if not isinstance(old, dict):
        old = {}
    merged = old | {name: _merged(old.get(name), value) for name, value in new.items()}
    return {name: value for name, value in merged.items() if value is not None}


def _patched(stored: Object, patch: Any, media_type: str) -> Any:
    form = media_type.partition(";")[0].removeprefix("application/")
    if form.startswith("apply-patch"):
        refuse("kubernetes", "server-side apply", "use a merge patch or a JSON patch")
    if form not in ("json-patch+json", "merge-patch+json", "strategic-merge-patch+json"):
        raise StatusError("UnsupportedMediaType", "415: Unsupported Media Type")
    patch = json.loads(patch)
    if not isinstance(patch, list if form == "json-patch+json" else dict):
        raise ValueError("error decoding patch")
    try:
        return jsonpatch.apply_patch(stored, patch) if isinstance(patch, list) else _merged(stored, patch)
    except jsonpatch.JsonPatchException, jsonpatch.JsonPointerException:
        raise StatusError(
            "Invalid", "the server rejected our request due to an error in our request"
        ) from None


class Collection:
    """The objects of one kind in one namespace. Each method returns a status code and a body."""

    def __init__(self, plural: str, space: str, versions: count[int]) -> None:
        self._plural = plural
        self._space = space
        self._versions = versions
        self._kind = _KINDS[plural]
        self._group = self._kind.version.rpartition("/")[0]
        self._objects: dict[str, Object] = {}

    def _title(self, name: str) -> str:
        return f'{f"{self._plural}.{self._group}".rstrip(".")} "{name}"'

    def _conflict(self, name: str, why: str) -> StatusError:
        return StatusError("Conflict", f"Operation cannot be fulfilled on {self._title(name)}: {why}")

    def _invalid(self, name: str, why: str) -> StatusError:
        return StatusError("Invalid", f"{self._title(name)} is invalid: {why}")

    def _stored(self, name: str) -> Object:
        if name not in self._objects:
            raise StatusError("NotFound", f"{self._title(name)} not found")
        return self._objects[name]

    def _decode(self, body: Any, name: str) -> Object:
        """Return the object in a request for `name`, which is empty in a POST."""
        kind = self._kind
        new: Object = {"kind": kind.name, "apiVersion": kind.version, "metadata": {}}
        if "spec" in kind.schema:
            new["spec"] = {}
        new |= _decoded(body, {"metadata": _METADATA, **kind.schema}, kind.name)
        if any(body.get(key) not in (None, "", new[key]) for key in ("kind", "apiVersion")):
            raise ValueError(f"the object cannot be handled as a {kind.name}")
        if (new["metadata"].get("namespace") or self._space) != self._space:
            raise ValueError("the namespace of the provided object does not match that of the request")
        if name and new["metadata"].get("name") != name:
            raise ValueError(f"the name of the object does not match the name on the URL ({name})")
        return new

    def _store(self, new: Object, old: Object | None) -> tuple[int, Object]:
        metadata = new["metadata"]
        spec = new.get("spec", {})
        name = metadata.get("name", "")
        if not _NAME.fullmatch(name) or len(name) > 253:
            raise self._invalid(name, "metadata.name: must be a lowercase RFC 1123 subdomain")
        for field, least in (("leaseDurationSeconds", 1), ("leaseTransitions", 0)):
            if spec.get(field, least) < least:
                raise self._invalid(name, f"spec.{field}: must be at least {least}")
        metadata["namespace"] = self._space
        if old is None:
            now = datetime.now(UTC)  # noqa: TID251  the clock of the node
            metadata.update(uid=str(uuid.uuid4()), creationTimestamp=f"{now:%Y-%m-%dT%H:%M:%SZ}")
        else:
            metadata.update(
                {key: old["metadata"][key] for key in ("uid", "creationTimestamp", "resourceVersion")}
            )
        if new != old:  # an update that changes nothing keeps the version, so other clients do not notice it
            metadata["resourceVersion"] = str(next(self._versions))
            self._objects[name] = new
        return 201 if old is None else 200, new

    def _update(self, new: Object, old: Object) -> tuple[int, Object]:
        stored = old["metadata"]
        given = new["metadata"]
        name = stored["name"]
        version = given.get("resourceVersion")
        if not version and not self._kind.unconditional_update:
            raise self._invalid(name, "metadata.resourceVersion: must be specified for an update")
        if version and version != stored["resourceVersion"]:
            advice = "please apply your changes to the latest version and try again"
            raise self._conflict(name, f"the object has been modified; {advice}")
        if given.get("uid") not in (None, "", stored["uid"]):
            raise self._invalid(name, "metadata.uid: field is immutable")
        return self._store(new, old)

    def get(self, name: str, request: HttpRequest) -> tuple[int, Object]:
        """Read an object, or list all of them."""
        if name:
            return 200, self._stored(name)
        items = [
            {key: value for key, value in stored.items() if key not in ("kind", "apiVersion")}
            for _, stored in sorted(self._objects.items())
        ]
        kind = self._kind
        metadata = {"resourceVersion": str(next(self._versions))}
        return 200, {
            "kind": f"{kind.name}List",
            "apiVersion": kind.version,
            "metadata": metadata,
            "items": items,
        }

    def post(self, name: str, request: HttpRequest) -> tuple[int, Object]:
        """Create an object."""
        new = self._decode(json.loads(request.body), name)
        metadata = new["metadata"]
        if metadata.get("resourceVersion"):
            raise StatusError("", "resourceVersion should not be set on objects to be created")
        if metadata.get("name") in self._objects:
            raise StatusError("AlreadyExists", f"{self._title(metadata['name'])} already exists")
        return self._store(new, None)

    def put(self, name: str, request: HttpRequest) -> tuple[int, Object]:
        """Replace an object, if it has the uid and the version that the new one names."""
        new = self._decode(json.loads(request.body), name)
        old = self._objects.get(name) if self._kind.create_on_update else self._stored(name)
        if new["metadata"].get("uid") not in (None, "", old and old["metadata"]["uid"]):
            raise self._conflict(name, "Precondition failed: UID in precondition")
        return self._store(new, None) if old is None else self._update(new, old)

    def patch(self, name: str, request: HttpRequest) -> tuple[int, Object]:
        """Patch an object. A patch that sets `resourceVersion` is conditional, like a PUT."""
        old = self._stored(name)
        patched = _patched(old, request.body, request.headers.get("content-type", ""))
        try:
            return self._update(self._decode(patched, name), old)
        except ValueError as error:
            raise self._invalid(name, f"patch: {error}") from None

    def delete(self, name: str, request: HttpRequest) -> tuple[int, Object]:
        """Delete an object, if it meets the preconditions."""
        schema = {
            "preconditions": {"uid": str, "resourceVersion": str},
            "dryRun": None,
            "orphanDependents": None,
        }
        options = _decoded(json.loads(request.body or b"{}") or {}, schema, "DeleteOptions")
        metadata = self._stored(name)["metadata"]
        for field, value in options.get("preconditions", {}).items():
            if value != metadata[field]:
                raise self._conflict(
                    name, f"the {field} in the precondition ({value}) does not match the record"
                )
        self.remove(name)
        details = {"name": name, "group": self._group, "kind": self._plural, "uid": metadata["uid"]}
        return 200, _status("Success", details={key: value for key, value in details.items() if value})

    def remove(self, name: str) -> None:
        """Delete an object that exists."""
        del self._objects[name]


def _status(outcome: str, **fields: Any) -> Object:
    given = {name: value for name, value in fields.items() if value}
    return {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": outcome, **given}


class ObjectStore:
    """All objects of a cluster."""

    def __init__(self) -> None:
        self._collection = cache(partial(Collection, versions=count(1)))  # all share one counter
        self.writers: dict[str, NodeId] = {}  # who wrote each object last, by "name/kind/namespace"

    def delete(self, key: str) -> None:
        """Delete an object of `writers`, as `kubectl delete` does."""
        name, plural, space = key.split("/")
        self._collection(plural, space).remove(name)
        del self.writers[key]

    def handle(self, request: HttpRequest, client: NodeId = "") -> tuple[int, Object]:
        """Execute a request, and return the status code and the body of the response."""
        url = urlsplit(request.target)
        method = request.method
        for option, value in parse_qsl(url.query):
            if option == "watch" and value.lower() not in ("false", "0"):
                refuse("kubernetes", f"watches ({method} {request.target})", "read the object periodically")
            if option not in ("watch", *_WITHOUT_EFFECT):
                refuse("kubernetes", f"the option {option} ({method} {request.target})")
        what = f"{method} {url.path}"
        match = _PATH.fullmatch(url.path)
        version, space, plural, name = match.groups() if match else ("", "", "", "")
        if plural not in _KINDS or version != _KINDS[plural].version:
            refuse("kubernetes", what, "it has the Leases, ConfigMaps and Endpoints of a namespace")
        allowed = ("GET", "PUT", "PATCH", "DELETE") if name else ("GET", "POST")
        if method not in allowed:
            refuse("kubernetes", what, "create, read, replace, patch or delete one object at a time")
        collection = self._collection(plural, space)
        try:
            response: tuple[int, Object] = getattr(collection, method.lower())(name, request)
        except (StatusError, ValueError) as error:
            reason, message = error.args if isinstance(error, StatusError) else ("BadRequest", str(error))
            return _CODES[reason], _status("Failure", message=message, reason=reason, code=_CODES[reason])
        if method != "GET":
            name = name or response[1]["metadata"]["name"]
            key = f"{name}/{plural}/{space}"
            if method == "DELETE":
                self.writers.pop(key, None)
            else:
                self.writers[key] = client
        return response


_stores: dict[FileSystem, ObjectStore] = defaultdict(ObjectStore)
"""The objects of each server in this run, by its disk. They outlive its process, as those in etcd do."""


class _ApiProtocol(asyncio.Protocol):
    def connection_made(self, transport: Any) -> None:
        store = _stores[program().state[FileSystem]]
        origins = origins_of(transport.get_extra_info("socket").fileno())
        client = find_client(transport)

        def handle(request: HttpRequest) -> None:
            status, body = store.handle(request, client)
            if request.method != "GET" and status < 300:
                origins.changed()
            http.respond(status, body)

        http = HttpConnection(lambda data: transport.write(data) if data else transport.close(), handle)
        self.data_received = http.receive  # type: ignore[method-assign]


async def serve() -> None:
    """Serve until killed."""
    loop = asyncio.get_running_loop()
    store = _stores[program().state[FileSystem]]
    serve_deletions(lambda command: store.writers, store.delete)
    listeners = [await loop.create_server(_ApiProtocol, port=port) for port in PORTS]
    await asyncio.gather(*(listener.serve_forever() for listener in listeners))
