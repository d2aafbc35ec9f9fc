"""A service's randomness is like Python's, and the settings of its network do what they say."""

import random

import pytest

import leadersim
from sim.trace.records import Printed

pytestmark = pytest.mark.slow


def run(name, protocol, **keys):
    protocol = {"name": f"tests.addons.hosted.settings:{name}", "nodes": 2, **protocol}
    return leadersim.run({"warm_up": "0s", "duration": "15s", "protocol": protocol, **keys}, trace="full")


def list_lines(result):
    return [record.line.split() for record in result.details if type(record) is Printed]


@pytest.mark.parametrize("how", ["", "fixed", "unseeded"])
def test_seeding_replays_exactly_and_leaves_uuids_apart(how):
    one, other = lines = list_lines(run("DRAW", {"how": how}))

    assert lines == list_lines(run("DRAW", {"how": how}))
    assert one[1] != other[1]
    assert [one[0], one[2]] == one[3:5], "a UUID takes nothing from the state of `random`"
    assert (one[0] == other[0] == str(random.Random(42).random())) == (how == "fixed")
    assert (one[5] == other[5]) == (how != "unseeded")


def test_a_write_takes_as_long_as_its_bytes_and_is_not_sent_again_meanwhile():
    """500 kB take 5 s at 100 kB/s, and the headers add 52 bytes to every 1,448."""
    result = run("TRANSFER", {"size": 500_000}, network={"bandwidth": "100kB/s"})
    (first,), (second,) = list_lines(result)

    assert float(first) == pytest.approx(2 + 5 * 1500 / 1448, abs=0.01)
    assert float(second) - float(first) < 0.2


@pytest.mark.parametrize("target", ["n1", "n2"])
def test_a_reset_at_either_end_loses_the_data_in_flight(target):
    fault = {"at": "2050ms", "reset_connections": target}

    assert list_lines(run("TRANSFER", {}, network={"latency": "100ms"}, faults=[fault])) == [["reset"]]


def test_a_saved_full_trace_has_what_the_programs_printed(tmp_path):
    result = run("DRAW", {})
    result.write(tmp_path)

    assert list_lines(leadersim.read(tmp_path)) == list_lines(result) != []
