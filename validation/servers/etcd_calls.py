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
MISTAKES: list[tuple[str, Any]] = [
    # Names that etcd ignores, beside those that it knows.
    *(("lease/grant", {"ID": 20 + number, name: 60}) for number, name in enumerate(("ttl", "Ttl", "tTL"))),
    ("lease/grant", {"ID": 30, "TTL": 60, "ttl": 9}), ("lease/grant", {"ID": 31, "TTL": -5}),
    *((f"lease/{verb}", {name: 30})
        for verb in ("keepalive", "timetolive", "revoke") for name in ("id", "Id")),
    ("kv/put", {"Key": A}), ("kv/put", {"key": A, "Value": B, "Lease": 30, "IgnoreValue": True}),
    ("lease/timetolive", {"ID": 30, "keys": True}), ("kv/put", {"key": B, "value": C, "lease": 30}),
    ("lease/timetolive", {"ID": 30, "Keys": True}),
    *(("kv/put", {"key": A, name: True}) for name in ("prevKv", "prevKV", "PrevKv", "prev_KV", "prevkv")),
    ("kv/put", {"key": A, "prevKv": False, "prev_kv": True}),
    ("kv/put", {"key": A, "prev_kv": False, "prevKv": True}),
    *(("kv/range", {"key": PREFIX["key"], name: Z}) for name in ("rangeEnd", "RangeEnd", "RANGE_END")),
    ("kv/txn", {"Compare": [{"key": A}], "success": [PUT]}), ("kv/txn", {"Success": [PUT]}),
    ("kv/txn", {"compare": [{"key": A, "Target": "VALUE", "value": C}]}),
    ("kv/txn", {"compare": [{"key": B, "target": "VALUE", "Value": C}]}),
    ("kv/txn", {"compare": [{"key": A, "target": "MOD", "result": "LESS", "ModRevision": 99}]}),
    ("kv/txn", {"success": [{"RequestPut": {"key": A}}]}), ("kv/txn", {"failure": [{}]}),
    # Values of the wrong form.
    *(("lease/grant", {"ID": 30, "TTL": ttl})
        for ttl in (60.0, "6_0", "+60", "060", " 60", "", True, "\u0666")),
    *(("lease/revoke", {"ID": lease}) for lease in (2**63, 2**63 - 1, -(2**63), -(2**63) - 1, "0x1e")),
    *(("kv/range", {"key": key}) for key in ("/a", A.rstrip("="), f"{A}\n", f"{A}=", "-_-_", 1)),
    *(("kv/range", {"key": A, "keys_only": flag}) for flag in ("true", 1, 0)),
    *(("kv/range", {"key": A, "sort_order": order}) for order in ("descend", "2", "", True, False, 2.0)),
    ("kv/txn", {"compare": [{"key": A, "target": "create"}]}), ("kv/txn", {"compare": {"key": A}}),
    ("kv/txn", {"compare": [{"key": A, "target": "CREATE", "value": "me"}]}), ("kv/txn", {"compare": [{}]}),
    ("kv/txn", {"success": [{"request_range": {"key": A, "serializable": "yes"}}, PUT]}),
    ("kv/txn", {"success": [PUT, {"request_range": {"key": A, "serializable": "yes"}}]}),
    ("kv/put", {"key": A, "ignore_lease": 0}), ("kv/put", {"key": A, "unknown": float("nan")}),
    ("kv/put", []),
    ("kv/compaction", {"revision": 4, "physical": "yes"}),
    # Limits.
    ("kv/compaction", {"revision": 3}), ("kv/compaction", {"revision": 999}),
    ("kv/compaction", {"Revision": 5}),
    *(("kv/txn", {"compare": [{"key": A}] * count}) for count in (128, 129)),
    ("kv/txn", {"failure": [GET] * 129}),
    *(("kv/txn", {"failure": [{"request_txn": {"success": [GET] * count}}]}) for count in (127, 128)),
    ("lease/revoke", {"ID": 30}), ("kv/deleterange", PREFIX),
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

    for path, body in REQUESTS + MISTAKES:
        response = post(path, body)
        answer = _normalized(json.load(response))
        if response.status != 200 and not answer["error"].startswith("etcdserver"):
            answer = answer["code"]  # the text is that of Go's JSON decoder
        yield path, body, response.status, response.chunked, answer
    for size in (1_500_000, 1_600_000):
        response = post("kv/put", {"key": Z, "value": b64encode(bytes(size)).decode()})
        yield "a large value", size, response.status, _normalized(json.load(response))
    misspelt = watch({"key": B, "StartRevision": 3, "Filters": ["NOPUT"], "WatchId": 5})
    post("kv/put", {"key": B}).read()
    yield "watch with names that etcd ignores", said(misspelt, 2)
    post("kv/deleterange", {"key": B}).read()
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
