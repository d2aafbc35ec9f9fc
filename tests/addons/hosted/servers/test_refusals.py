"""What a server does not implement ends the run with one line, even if the client swallows errors."""

import time
from contextlib import suppress
from http.client import HTTPConnection

import pytest
from kazoo.client import KazooClient
from redis import Redis, Sentinel

from leadersim import servers, service
from sim.errors import UserError
from tests.addons.hosted.servers.support import run_with_store

pytestmark = pytest.mark.slow
LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"


def main(server: str = "", request: str = "") -> None:
    with suppress(Exception):
        if request == "Sentinel":
            Sentinel([("redis", 26379)]).master_for("main").ping()
        elif server == "zookeeper":
            client = KazooClient("zookeeper")
            client.start()
            client.get(request)
        elif server == "redis":
            Redis("redis").execute_command(*request.split())
        else:
            method, path, body = request.split(" ", 2)
            HTTPConnection(server, {"etcd": 2379, "kubernetes": 8080}[server]).request(method, path, body)
    time.sleep(3600)


SPEC = service(main, {name: getattr(servers, name) for name in ("etcd", "kubernetes", "redis")})
WITH_ZOOKEEPER = service(main, {"zookeeper": servers.zookeeper})


@pytest.mark.parametrize(
    ("server", "sent", "named"),
    [
        ("redis", "Sentinel", "Sentinel"),
        ("redis", "WAIT 1 0", "WAIT"),
        ("redis", "CONFIG SET timeout 5", "CONFIG SET"),
        ("redis", "EVAL return(redis.replicate_commands()and(redis.set_repl(0))) 0", "redis.set_repl"),
        ("redis", "EVAL pcall(function()return(cmsgpack.pack(1))end) 0", "cmsgpack.pack"),
        ("redis", "EVAL return(os.clock()) 0", "os.clock"),
        ("kubernetes", f"GET {LEASES}?watch=true ", "watches"),
        ("kubernetes", f"GET {LEASES}?labelSelector=a ", "labelSelector"),
        ("kubernetes", "GET /api/v1/namespaces/default/pods/a ", "pods"),
        ("kubernetes", f'POST {LEASES} {{"metadata": {{"finalizers": ["a"]}}}}', "finalizers"),
        ("etcd", 'POST /v3/kv/put {"key": "YQ==", "ignoreLease": true}', "ignore_lease"),
        ("etcd", 'POST /v3/kv/range {"key": "YQ==", "range_end": "eg=="}', "range from 'a' to 'z'"),
        ("etcd", "POST /v3/kv/lease/grant {}", "kv/lease/grant"),
        ("etcd", 'POST /v3/kv/txn {"compare": [{"version": 1, "lease": 1}]}', "version and lease together"),
        ("etcd", "POST /v3/election/campaign {}", "election/campaign"),
    ],
)
def test_request_is_refused_by_name(server: str, sent: str, named: str) -> None:
    # Nothing is sent to a Sentinel, because the connection is refused.
    place = "" if sent == "Sentinel" else r"sent at .*test_refusals.py:\d+ in main\)"
    with pytest.raises(UserError, match=f"servers.{server} does not implement .*{named}.*{place}; .+$"):
        run_with_store(f"{__name__}:SPEC", duration_s=5, nodes=1, server=server, request=sent)


def test_zookeepers_own_znodes_are_refused() -> None:
    with pytest.raises(UserError, match="zookeeper does not implement the znode /zookeeper/config"):
        run_with_store(f"{__name__}:WITH_ZOOKEEPER", nodes=1, server="zookeeper", request="/zookeeper/config")
