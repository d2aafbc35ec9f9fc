"""Requests to etcd's JSON gateway: raw ones, including those that Patroni makes, and those of etcd3gw."""

import json
import time
from base64 import b64encode
from collections.abc import Iterator
from http.client import HTTPConnection
from typing import Any

import etcd3gw

A, B, C, Z, ALL = (b64encode(key).decode() for key in (b"/a", b"/b", b"/c", b"0", b"\0"))
PREFIX = {"key": b64encode(b"/").decode(), "range_end": Z}
PUT, GET = {"request_put": {"key": A, "value": C}}, {"request_range": {"key": A}}
RANGES: list[dict[str, Any]] = [
    {}, {"limit": 1}, {"keys_only": True}, {"countOnly": True}, {"revision": 3}, {"revision": 99},
    {"serializable": True}, {"sort_order": "DESCEND"}, {"sort_order": 1, "sort_target": 3, "limit": "2"},
    {"sort_target": "VALUE"}, {"min_mod_revision": 4}, {"max_mod_revision": 4, "limit": 1},
    {"min_create_revision": 3}, {"max_create_revision": 2}, {"key": ALL, "range_end": ALL}, {"limit": None},
]  # fmt: skip
COMPARES: list[dict[str, Any]] = [
    {"key": A, "target": "CREATE", "create_revision": 0}, {"key": Z, "target": "CREATE", "createRevision": 0},
    {"key": A, "target": "MOD", "result": "GREATER", "mod_revision": "1"}, {"key": Z},
    {"key": A, "target": "VALUE", "value": C}, {"key": A, "target": 3, "result": 2, "value": Z},
    {"key": Z, "target": "VALUE", "result": "NOT_EQUAL", "value": C},
    {"key": Z, "target": "VALUE", "result": "LESS"},
    {"key": C, "target": "LEASE", "lease": 7},
    {"key": A, "target": "MOD", "result": "GREATER", "version": 99},
]  # fmt: skip
REQUESTS: list[tuple[str, dict[str, Any]]] = [
    ("kv/range", {"key": A}), ("kv/range", {}), ("kv/put", {"value": A}), ("kv/put", {"key": "?"}),
    ("kv/put", {"key": A, "value": B}), ("kv/put", {"key": B}), ("kv/put", {"key": C, "lease": 7}),
    ("lease/grant", {"ID": 7, "TTL": 60}), ("lease/grant", {"ID": "7", "TTL": 60}),
    ("lease/grant", {"ID": 8, "TTL": 1}), ("lease/revoke", {"ID": 8}), ("kv/lease/revoke", {"ID": 8}),
    ("lease/grant", {"TTL": 1.5}), ("lease/grant", {"TTL": 10**10}),
    ("kv/put", {"key": C, "value": A, "lease": "7", "prev_kv": True}),
    ("kv/put", {"key": A, "value": Z, "prev_kv": True}),
    *(("kv/range", PREFIX | options) for options in RANGES),
    ("lease/keepalive", {"ID": 7}), ("lease/keepalive", {"ID": 8}),
    ("lease/timetolive", {"ID": 7, "keys": True}), ("kv/lease/timetolive", {"ID": 8}),
    *(("kv/txn", {"compare": [compare], "success": [PUT], "failure": [GET]}) for compare in COMPARES),
    ("kv/txn", {}), ("kv/txn", {"success": [GET, PUT, GET]}), ("kv/txn", {"success": [PUT, PUT]}),
    ("kv/txn", {"failure": [PUT, {"request_delete_range": PREFIX}]}),
    ("kv/txn", {"success": [PUT, {"request_put": {"key": B, "lease": 8}}]}),
    ("kv/txn", {"success": [{"requestPut": {"key": A, "prev_kv": True}},
        {"request_range": PREFIX | {"limit": 1}}]}),
    ("kv/txn", {"success": [{"request_delete_range": {"key": B, "prev_kv": True}}]}),
    ("kv/txn", {"success": [{"request_put": {"key": B}},
        {"request_txn": {"compare": [{"key": B}], "success": [PUT]}}]}),
    ("kv/txn", {"compare": [{"key": A}], "success": [PUT],
        "failure": [{"request_txn": {"success": [PUT], "failure": [PUT]}}]}),
    ("kv/txn", {"success": [PUT, {"request_range": {"key": A, "revision": 99}}]}),
    ("kv/deleterange", {"key": B}), ("kv/deleterange", {"key": B}),
    ("lease/revoke", {"ID": 7}), ("kv/range", PREFIX),
    ("kv/deleterange", PREFIX | {"prev_kv": True}),
    ("kv/compaction", {"revision": 3}), ("kv/range", {"key": A, "revision": 2}),
    ("kv/put", {"key": A, "value": B, "retry": None}), ("auth/authenticate", {"name": "a", "password": "b"}),
]  # fmt: skip


def _normalized(value: Any) -> Any:
    """Replace what identifies the cluster."""
    if isinstance(value, list):
        return [_normalized(item) for item in value]
    if isinstance(value, dict):
        own = ("cluster_id", "member_id", "raft_term")
        return {key: type(item).__name__ if key in own else _normalized(item) for key, item in value.items()}
    return value


def _raw(host: str, port: int) -> Iterator[Any]:
    connection = HTTPConnection(host, port)

    def post(path: str, body: Any, on: HTTPConnection = connection) -> Any:
        on.request("POST", f"/v3/{path}", json.dumps(body))
        return on.getresponse()

    def watch(options: dict[str, Any]) -> Any:
        return post("watch", {"create_request": options}, HTTPConnection(host, port))

    def said(stream: Any, count: int) -> Any:
        return [_normalized(json.loads(stream.readline())) for _ in range(count)]

    for path, body in REQUESTS:
        response = post(path, body)
        answer = _normalized(json.load(response))
        if response.status != 200 and not answer["error"].startswith("etcdserver"):
            answer = answer["code"]  # the text is that of Go's JSON decoder
        yield path, body, response.status, response.chunked, answer
    yield "watch of the past", said(watch({"key": B, "start_revision": 3, "prev_kv": True}), 2)
    yield "watch of compacted revisions", said(watch({"key": A, "start_revision": 2}), 2)
    watches = watch(PREFIX), watch({"key": A, "filters": ["NOPUT"], "prev_kv": True})
    post("lease/grant", {"ID": 9, "TTL": 2}).read()
    post("kv/put", {"key": A, "value": C, "lease": 9}).read()
    yield "watches see a lease expire", said(watches[0], 3), said(watches[1], 2)
    yield "fields of a member", sorted(json.load(post("cluster/member/list", {}))["members"][0])
    connection.request("GET", "/version")
    yield "fields of the version", sorted(json.load(connection.getresponse()))


def _etcd3gw(host: str, port: int) -> Iterator[Any]:
    client = etcd3gw.client(host, port, timeout=5)
    first, second = (client.lock("leader", ttl=2) for _ in range(2))
    yield "lock", first.acquire(), second.acquire(), first.is_acquired(), first.refresh(), first.lease.ttl()
    yield "keys of its lease", first.lease.keys(), second.release()
    time.sleep(3)
    yield "expired", first.refresh(), first.is_acquired(), second.acquire(), first.release(), second.release()
    yield "create", client.create("k", "1"), client.create("k", "2"), client.replace("k", "1", "3")
    yield "get", client.get("k"), client.get_prefix("k"), client.delete("k"), client.delete_prefix("k")
    status = client.status()
    yield (
        "status",
        status["leader"] in [member["ID"] for member in client.members()],
        int(status["raftTerm"]) > 0,
    )


def dialogue(host: str, port: int) -> Iterator[Any]:
    yield from _raw(host, port)
    yield from _etcd3gw(host, port)
