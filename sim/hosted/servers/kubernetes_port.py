"""The Kubernetes API server, as much of it as leader election needs: objects with optimistic concurrency."""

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
Answer = tuple[int, dict[str, Any]]


def _status(code: int, reason: str) -> Answer:
    return code, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "code": code}


def _merged(old: Any, new: Any) -> Any:
    """Return what a merge patch makes of `old` (RFC 7386)."""
    if not isinstance(new, dict) or not isinstance(old, dict):
        return new
    kept = old | {name: _merged(old.get(name), value) for name, value in new.items()}
    return {name: value for name, value in kept.items() if value is not None}


class Objects:
    """Leases, ConfigMaps, Endpoints and their like, by kind, namespace and name."""

    def __init__(self) -> None:
        self._objects: dict[tuple[str, str, str], dict[str, Any]] = {}
        self._versions = count(1)

    def answer(self, method: str, path: str, body: bytes) -> Answer:
        """Do what a request asks for."""
        match = _PATH.fullmatch(path.partition("?")[0])
        if match is None:
            return _status(404, "NotFound")
        sent = json.loads(body) if body else {}
        key = match["kind"], match["space"], match["name"] or sent.get("metadata", {}).get("name", "")
        known = self._objects.get(key)
        if method == "POST":
            return _status(409, "AlreadyExists") if known else (201, self._keep(key, sent))
        if known is None:
            return _status(404, "NotFound")
        if method == "PUT":
            seen = sent["metadata"].get("resourceVersion")
            if seen and seen != known["metadata"]["resourceVersion"]:
                return _status(409, "Conflict")
            return 200, self._keep(key, sent)
        if method == "PATCH" and isinstance(sent, dict):
            return 200, self._keep(key, _merged(known, sent))
        if method == "DELETE":
            return 200, self._objects.pop(key)
        return (200, known) if method == "GET" else _status(405, "MethodNotAllowed")

    def _keep(self, key: tuple[str, str, str], sent: dict[str, Any]) -> dict[str, Any]:
        _, space, name = key
        about = {
            "namespace": space,
            "name": name,
            "resourceVersion": str(next(self._versions)),
            "uid": "/".join(key),
        }
        self._objects[key] = kept = {**sent, "metadata": {**sent.get("metadata", {}), **about}}
        return kept


async def serve(port: int = 8080) -> None:
    """Serve until killed."""
    objects = Objects()

    async def client(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while head := await _head(reader):
            first, *lines = head.split("\r\n")
            method, path, _ = first.split(" ", 2)
            headers = dict(line.lower().split(": ", 1) for line in lines if ": " in line)
            body = await reader.readexactly(int(headers.get("content-length", 0)))
            code, answer = objects.answer(method, path, body)
            data = json.dumps(answer).encode()
            about = f"HTTP/1.1 {code} {_REASONS[code]}\r\ncontent-type: application/json\r\n"
            writer.write(f"{about}content-length: {len(data)}\r\n\r\n".encode() + data)
        writer.close()

    await (await asyncio.start_server(client, port=port)).serve_forever()


async def _head(reader: asyncio.StreamReader) -> str:
    """Return the head of the next request, nothing when the client is gone."""
    try:
        return (await reader.readuntil(b"\r\n\r\n")).decode("latin-1")
    except (asyncio.IncompleteReadError, ConnectionError):
        return ""
