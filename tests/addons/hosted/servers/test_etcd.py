"""etcd3gw's lock works on the gateway, also when members of etcd fail."""

import pytest

from tests.addons.hosted.servers.support import run_with_store

LOCK = "validation.gallery.hardened.etcd3gw_lock:SPEC"


@pytest.mark.slow
def test_the_lock_passes_on_when_its_lease_expires() -> None:
    """The last renewal is up to 3 s old. etcd scans its leases every 0.5 s, and standbys try every 3 s."""
    result = run_with_store(LOCK, {"at": "15s", "crash": "leader"}, duration_s=35)

    assert 10 - 3 <= (result.metrics["failover_time"] or 0) <= 10 + 0.5 + 3
    assert result.metrics["stale_writes"] == 0


@pytest.mark.slow
def test_the_lock_survives_a_restart_of_all_members() -> None:
    """A new leader of etcd gives each lease its full time to live again."""
    faults = [{"at": "15s", "crash": "servers", "for": "1s"}, {"at": "15s", "crash": "leader"}]
    result = run_with_store(LOCK, *faults, duration_s=40)

    assert 1 + 10 <= (result.metrics["failover_time"] or 0) < 25
