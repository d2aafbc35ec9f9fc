"""The part of the Kubernetes API server that leader election needs: objects with optimistic concurrency."""

from __future__ import annotations

import asyncio
import json
import re
from itertools import count
from typing import Any

_PATH = re.compile(
    r"/(?:api|apis/[^/]+)/[^/]+/namespaces/(?P<space>[^/]+)/(?P<kind>[^/]+)(?:/(?P<name>[^/?]+))?"
)
_REASONS = {200: "OK", 201: "Created", 404: "Not Found", 405: "Method Not Allowed", 409: "Conflict"}
Response = tuple[int, dict[str, Any]]


def _status(code: int, reason: str) -> Response:
    return code, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "code": code}


def _merged(old: Any, new: Any) -> Any:
    """Apply the JSON merge patch `new` to `old` (RFC 7386)."""
    if not isinstance(new, dict) or not isinstance(old, dict):
        return new
    merged = old | {name: _merged(old.get(name), value) for name, value in new.items()}
    return {name: value for name, value in merged.items() if value is not None}


class ObjectStore:
    """Namespaced objects such as Leases and ConfigMaps, by kind, namespace and name."""

    def __init__(self) -> None:
        self._objects: dict[tuple[str, str, str], dict[str, Any]] = {}
        self._versions = count(1)

    def handle(self, method: str, path: str, body: bytes) -> Response:
        """Execute a request, and return the status code and the body of the response."""
        match = _PATH.fullmatch(path.partition("?")[0])
        if match is None:
            return _status(404, "NotFound")
        submitted = json.loads(body) if body else {}
        key = match["kind"], match["space"], match["name"] or submitted.get("metadata", {}).get("name", "")
        stored = self._objects.get(key)
        if method == "POST":
            return _status(409, "AlreadyExists") if stored else (201, self._store(key, submitted))
        if stored is None:
            return _status(404, "NotFound")
        if method == "PUT":
            version = submitted["metadata"].get("resourceVersion")
            if version and version != stored["metadata"]["resourceVersion"]:
                return _status(409, "Conflict")
            return 200, self._store(key, submitted)
        if method == "PATCH" and isinstance(submitted, dict):
            return 200, self._store(key, _merged(stored, submitted))
        if method == "DELETE":
            return 200, self._objects.pop(key)
        return (200, stored) if method == "GET" else _status(405, "MethodNotAllowed")

    def _store(self, key: tuple[str, str, str], submitted: dict[str, Any]) -> dict[str, Any]:
        _, space, name = key
        metadata = {
            "namespace": space,
            "name": name,
            "resourceVersion": str(next(self._versions)),
            "uid": "/".join(key),
        }
        self._objects[key] = stored = {**submitted, "metadata": {**submitted.get("metadata", {}), **metadata}}
        return stored


async def serve(port: int = 8080) -> None:
    """Serve until killed."""
    objects = ObjectStore()

    async def handle_client(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while head := await _read_head(reader):
            first, *lines = head.split("\r\n")
            method, path, _ = first.split(" ", 2)
            headers = dict(line.lower().split(": ", 1) for line in lines if ": " in line)
            body = await reader.readexactly(int(headers.get("content-length", 0)))
            code, response = objects.handle(method, path, body)
            data = json.dumps(response).encode()
            response_head = f"HTTP/1.1 {code} {_REASONS[code]}\r\ncontent-type: application/json\r\n"
            writer.write(f"{response_head}content-length: {len(data)}\r\n\r\n".encode() + data)
        writer.close()

    await (await asyncio.start_server(handle_client, port=port)).serve_forever()


async def _read_head(reader: asyncio.StreamReader) -> str:
    """Return the request line and headers of the next request, or "" if the client has disconnected."""
    try:
        return (await reader.readuntil(b"\r\n\r\n")).decode("latin-1")
    except (asyncio.IncompleteReadError, ConnectionError):
        return ""
