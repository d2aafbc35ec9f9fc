"""Every command shows a split brain, and none reports one that did not happen."""

import re
from statistics import median

import pytest

from leadersim._cli.output.console import Exit
from tests.support import screens
from tests.support.result_cases import case, results, values
from tests.support.screens import command, shows

pytestmark = pytest.mark.slow


def test_paused_raft_leader_is_no_split_brain() -> None:
    """The node is a stale leader for the 30 s of its pause, less the election of its successor."""
    file = case("c1-paused-is-two")
    metrics, screen = command("run", file, "--json").json["metrics"], command("run", file)

    assert "split brain none" in screen.text
    assert screen.code is Exit.PASS
    assert (metrics["split_brain_time"], metrics["split_brain_incidents"]) == (0, 0)
    assert 29 <= metrics["stale_leader_time"] <= 30


def test_split_brain_is_the_same_in_every_command() -> None:
    """After its pause, the old holder goes on leading until its renew deadline of 10 s has passed."""
    file, protocols = case("c2-two-only-in-one-run"), ("kubernetes", "lock-server")
    split_s = command("run", file, "--json").json["metrics"]["split_brain_time"]
    once, swept = command("run", file), command("run", file, "--seeds", 5)
    compared = command("compare", file, "--protocol", ",".join(protocols), "--seeds", 5, "-v")

    assert split_s == pytest.approx(10, abs=0.05)
    assert shows(once.text, split_s)
    for screen in (once, swept, compared):
        assert re.search("without fencing|unfenced split brain", screen.text.partition(" failed ")[2])
        assert shows(screen.text, split_s)
    assert once.code is swept.code is Exit.FAIL
    assert compared.code is Exit.FAIL


def test_bully_has_split_brain_in_a_partition() -> None:
    """Each side has a coordinator for the 25 s of the partition, less the election."""
    name = "c3-bully-split"
    times_s = values("split_brain_time", results(name, 5))
    screen = command("run", case(name), "--seeds", 5)

    assert all(23.5 <= time_s <= 25.5 for time_s in times_s)
    assert "split-brain" in screen.codes
    assert re.search(r"\b(5 of 5|all 5)\b", screen.text)
    assert shows(screen.text, median(times_s))
    assert screen.code is Exit.FAIL


def test_a_leader_that_receives_nothing_causes_split_brain_and_stale_writes() -> None:
    """For 30 s it does not hear of its successor, and writes to the external store five times a second."""
    file = case("c5-deaf-leader")
    metrics, screen = command("run", file, "--json").json["metrics"], command("run", file)

    assert 29 <= metrics["split_brain_time"] <= 30.5
    assert metrics["stale_writes"] == pytest.approx(5 * metrics["split_brain_time"], abs=2)
    assert "stale-write" in screen.codes
    assert shows(screen.text, metrics["split_brain_time"])


def test_only_the_fenced_setting_passes() -> None:
    """Both settings have the same downtime, but only one has no stale writes."""
    options = ("--vary", "workload.fenced=false,true", "--set", "workload.rate=1/s")
    screen = command("compare", case("d1-varied-no-difference"), *options)

    assert re.search(r"failed the runs for fenced=false had .*stale writes", screen.text)
    assert re.search(r"false failed .* true ok ", screen.text)
    assert not re.search(screens.REASSURANCE, screen.text)


def test_more_seeds_do_not_hide_split_brain() -> None:
    """In about nine runs of ten, the successor takes over before the pause of 20 s ends."""
    name = "more-seeds-hide-split-brain"
    affected = sum(map(bool, values("split_brain_incidents", results(name, 100))))
    screen = command("run", case(name), "--seeds", 100)

    assert 80 <= affected < 100
    assert "split-brain" in screen.codes
    assert f"{affected} of 100" in screen.text
    assert screen.code is Exit.FAIL
