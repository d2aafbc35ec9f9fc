"""Advisory locks end with their session, and libpq runs on the simulated network."""

import signal
import time
from contextlib import suppress

import psycopg
import psycopg2
import pytest

from leadersim import leading, servers, service
from sim.errors import NotSimulated
from tests.addons.hosted.servers.support import run_with_store

pytestmark = pytest.mark.slow


def main(options: str = "", sql: str = "select pg_advisory_lock(1)") -> None:
    """Wait for the lock, and lead from then on."""
    connection = psycopg.connect(f"host=postgres {options}", autocommit=True)
    connection.execute(sql)
    leading(lambda: True)
    time.sleep(3600)


def wait_in_psycopg2(options: str = "") -> None:
    """Lead once SIGTERM has been handled, or once a connection attempt has failed."""
    signal.signal(signal.SIGTERM, lambda *_: leading(lambda: True))
    with suppress(psycopg2.OperationalError):
        time.sleep(1)
        psycopg2.connect(f"host=postgres {options}").cursor().execute("select pg_sleep(10)")
        time.sleep(3600)
    leading(lambda: True)
    time.sleep(3600)


SPEC, PSYCOPG2 = (service(each, {"postgres": servers.postgres}) for each in (main, wait_in_psycopg2))
KEEPALIVES = "-c tcp_keepalives_idle=5 -c tcp_keepalives_interval=1 -c tcp_keepalives_count=3"


def test_the_lock_passes_on_at_once_when_its_holder_is_killed() -> None:
    """The kernel closes the connection: that and the reply to a standby take up to 5 ms each."""
    result = run_with_store(f"{__name__}:SPEC", {"at": "5s", "crash": "leader"}, duration_s=10)

    assert 0 < (result.metrics["failover_time"] or 0) < 0.1


def test_a_restart_of_the_server_frees_a_lock_whose_holder_does_not_notice() -> None:
    result = run_with_store(f"{__name__}:SPEC", {"at": "5s", "crash": "s1", "for": "1s"}, duration_s=15)

    assert result.metrics["stale_writes"]


def test_only_keepalives_free_the_lock_of_a_partitioned_holder() -> None:
    """The server probes after 5 s of silence, and gives up after three more seconds."""
    cut = {"at": "1s", "isolate": "leader"}
    default = run_with_store(f"{__name__}:SPEC", cut, duration_s=15)
    probing = run_with_store(f"{__name__}:SPEC", cut, duration_s=15, options=f"options='{KEEPALIVES}'")

    assert len(default.leaderships) == 1
    assert probing.leaderships["start"].tolist() == pytest.approx([0, 5 + 3], abs=0.2)


@pytest.mark.parametrize(
    ("options", "fault", "expected_s"),
    [
        ("", {"at": "3s", "stop": "n1"}, 1 + 10),  # CPython runs handlers when the C function returns
        ("connect_timeout=4", {"at": "500ms", "isolate": "n1"}, 1 + 4),
        (
            "keepalives_idle=2 keepalives_interval=1 keepalives_count=2",
            {"at": "2s", "isolate": "n1"},
            1 + 2 + 2,
        ),
    ],
)
def test_a_call_of_psycopg2_ends_when_the_real_one_does(
    options: str, fault: dict[str, str], expected_s: int
) -> None:
    result = run_with_store(f"{__name__}:PSYCOPG2", fault, duration_s=15, nodes=1, options=options)

    assert result.leaderships["start"].tolist() == pytest.approx([expected_s], abs=0.2)


@pytest.mark.parametrize(
    ("sql", "named"),
    [
        ("select * from leases for update", "the table leases"),
        ("update leases set holder = 'n1'", "the table leases"),
        ("listen leader", "LISTEN"),
        ("select pid from pg_locks where objid = 1 order by pid", "ORDER BY"),
        ("set client_connection_check_interval = 1000", "client_connection_check_interval"),
    ],
)
def test_statement_is_refused_by_name(sql: str, named: str) -> None:
    with pytest.raises(NotSimulated, match=f"servers.postgres does not implement .*{named}.*; "):
        run_with_store(f"{__name__}:SPEC", duration_s=2, nodes=1, sql=sql)
