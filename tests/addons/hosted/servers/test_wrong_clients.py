"""Elections that have two leaders on the real servers have two here, and their corrected forms do not."""

import json
import time
from base64 import b64encode
from urllib.request import urlopen

import pytest
from kazoo.client import KazooClient
from redis import Redis

import leadersim
from leadersim import leading, servers, service

pytestmark = pytest.mark.slow


def elect_first_child(is_correct: bool = False) -> None:
    client = KazooClient("zookeeper:2181")
    client.start()
    client.ensure_path("/election")
    mine = client.create("/election/", ephemeral=True, sequence=True).removeprefix("/election/")
    order = sorted if is_correct else list
    while order(client.get_children("/election"))[0] != mine:
        time.sleep(1)
    leading(lambda: True)
    time.sleep(3600)


def elect_by_lease(is_correct: bool = False) -> None:
    def post(path, body):
        return json.load(urlopen(f"http://etcd:2379/v3/{path}", json.dumps(body).encode()))

    key = b64encode(b"leader").decode()
    until = 0.0
    leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        lease = post("lease/grant", {"TTL" if is_correct else "ttl": 10})["ID"]
        take = {"compare": [{"key": key}], "success": [{"request_put": {"key": key, "lease": lease}}]}
        if post("kv/txn", take).get("succeeded"):
            until = asked + 9.9
            time.sleep(10)
        time.sleep(1)


def evaluate(script: str = "") -> None:
    leading(lambda: leadersim.node() == "n1")
    if leadersim.node() == "n2":
        Redis("redis").eval(script, 0)
    time.sleep(3600)


SCRIPT = service(evaluate, {"redis": servers.redis})
FIRST_CHILD = service(elect_first_child, {"zookeeper": servers.zookeeper})
LEASE = service(elect_by_lease, {"etcd": servers.etcd})


def count_leaders(spec, is_correct, seed):
    """Return how many of three copies led. Each starts a second after the previous one."""
    scenario = {
        "name": "wrong-client",
        "description": "Three copies join an election.",
        "warm_up": "0s",
        "duration": "9s",
        "protocol": {"name": f"{__name__}:{spec}", "is_correct": is_correct},
        "network": {"latency": "2ms"},
        "nodes": {"start": {"n1": "3s", "n2": "4s", "n3": "5s"}},
        "workload": {"name": "external-store", "rate": "5/s"},
    }
    return len(leadersim.run(scenario, seed=seed).leaderships)


def test_the_seed_decides_whether_a_new_child_comes_first() -> None:
    """The oldest of three children is the first with one seed in three."""
    assert {count_leaders("FIRST_CHILD", False, seed) > 1 for seed in range(6)} == {True, False}


def test_sorted_children_of_a_path_with_a_slash_elect_one_leader() -> None:
    assert {count_leaders("FIRST_CHILD", True, seed) for seed in range(2)} == {1}


def test_a_lease_with_a_lower_case_ttl_expires_under_its_holder() -> None:
    assert count_leaders("LEASE", False, 1) > 1
    assert count_leaders("LEASE", True, 1) == 1


@pytest.mark.parametrize(
    ("script", "status"),
    [("return tokn", "fail"), ("retrun 1", "fail"), ("return redis.error_reply('ERR taken')", "pass")],
)
def test_a_mistake_in_a_script_is_a_programming_error_but_its_own_error_reply_is_not(script, status):
    protocol = {"name": f"{__name__}:SCRIPT", "script": script}

    assert leadersim.run({"warm_up": "0s", "duration": "2s", "protocol": protocol}).status == status
