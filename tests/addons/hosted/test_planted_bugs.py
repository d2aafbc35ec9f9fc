"""`fuzz` finds the bugs of small services that need long faults, and accepts their fixes."""

from pathlib import Path

import pytest

import leadersim
from leadersim.protocol import SECOND
from sim.syntax.quantities import duration
from tests.support.corpus import judge_corpus

GIVES_UP = """
import time, leadersim, redis
def main():
    client, until, heard = redis.Redis("redis", socket_timeout=2, retry=None), 0, time.monotonic()
    started = heard
    leadersim.leading(until=lambda: until)
    while (now := time.monotonic()) < heard + 1000:  # a bug: it gives up after 100 leases
        try:
            if client.set("lock", 1, nx=now >= until, ex=10):
                until = now + (9 if now < started + 1000 else 30)  # another: an old holder trusts too long
            heard = now
        except redis.RedisError:
            pass
        time.sleep(3)
    time.sleep(1e6)
SPEC = leadersim.service(main, {"redis": leadersim.servers.redis})
"""
MINUTE = 60 * SECOND


@pytest.mark.slow
def test_a_service_gets_long_faults_too(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "gives_up.py").write_text(GIVES_UP)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr("leadersim._addons.hosted.fuzz.search.LONG_AFTER", 0)
    monkeypatch.setattr("leadersim._addons.hosted.fuzz.cases.ServiceCases.at_requests", lambda *_: (0, []))
    monkeypatch.setattr(
        "leadersim._addons.hosted.fuzz.search.ServiceSearch._try_recovery_cases", lambda *_: None
    )

    failures = leadersim.fuzz("gives_up:SPEC", cases=6).failures
    assert [failure.cause.property for failure in failures] == ["progress", "exclusive_leadership"]


BACKS_OFF = """
import os, time, leadersim, redis
def main():
    client, until, wait = redis.Redis("redis", socket_timeout=2, retry=None), 0, 1
    leadersim.leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        try:
            if client.set("lock", 1, nx=True, ex=2):
                until = asked + 1
            wait = 1
        except redis.RedisError:
            wait = min(2 * wait, float(os.environ["CAP"]))
        time.sleep(wait)
SPEC = leadersim.service(main, {"redis": leadersim.servers.redis}, lease=3)
"""


@pytest.mark.slow
def test_the_back_off_of_a_service_needs_a_cap_too(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "backs_off.py").write_text(BACKS_OFF)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr("leadersim._addons.hosted.fuzz.cases.ServiceCases.at_requests", lambda *_: (0, []))
    monkeypatch.setenv("CAP", "inf")

    (failure,) = leadersim.fuzz("backs_off:SPEC", cases=3).failures

    assert failure.cause.property == "progress"
    assert duration(failure.scenario["liveness"]["heal_at"]) < 24 * 60 * MINUTE
    monkeypatch.setenv("CAP", "60")
    assert leadersim.run(failure.scenario)


SETS_AND_EXPIRES = """
import os, time, leadersim, redis
def main():
    client, until = redis.Redis("redis"), 0
    leadersim.leading(until=lambda: until)
    while True:
        asked = time.monotonic()
        if "FIXED" in os.environ:
            got = client.set("lock", 1, nx=True, ex=10)
        else:
            got = client.setnx("lock", 1) and client.expire("lock", 10)
        until = asked + 3 if got else 0
        time.sleep(3)
SPEC = leadersim.service(main, {"redis": leadersim.servers.redis})
"""


@pytest.mark.slow
def test_a_fix_may_remove_the_request_that_a_fault_is_aimed_at(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "sets_and_expires.py").write_text(SETS_AND_EXPIRES)
    monkeypatch.syspath_prepend(tmp_path)
    file = leadersim.fuzz("sets_and_expires:SPEC", corpus=tmp_path / "corpus", cases=8).file
    assert file is not None

    monkeypatch.setenv("FIXED", "1")

    result = leadersim.run(file)
    assert result.metrics["missed_faults"] == 1
    assert result.status == judge_corpus("sets_and_expires:SPEC", tmp_path / "corpus") == "pass"
