"""A lease in a row follows the server's clock and disk.

`test_like_real_servers.py` checks what the statements mean.
"""

import time
from contextlib import suppress
from typing import Any

import psycopg
import pytest

from leadersim import leading, servers, service
from sim.errors import NotSimulated
from tests.addons.hosted.servers.support import run_with_store

pytestmark = pytest.mark.slow
LEASE_ROW = "tests.addons.hosted.cases.lease_row:SPEC"
CREATE = "create table if not exists lease (id int primary key, taken bool)"


def claim(sql: str = "update lease set taken = true where not taken") -> None:
    """Try to take the row again and again, and lead forever once `sql` has changed it."""
    while True:
        with suppress(psycopg.OperationalError), psycopg.connect("host=postgres", autocommit=True) as db:
            db.execute(CREATE)
            db.execute("insert into lease values (1, false) on conflict do nothing")
            time.sleep(1)
            if db.execute("select from lease where not taken").rowcount and db.execute(sql).rowcount:
                break
        time.sleep(1)
    leading(lambda: True)
    time.sleep(3600)


def send(lines: str = "") -> None:
    db = psycopg.connect("host=postgres", autocommit=True)
    for sql in (CREATE, *lines.splitlines()):
        db.execute(sql, prepare=";" not in sql)


CLAIM, SEND = (service(each, {"postgres": servers.postgres}) for each in (claim, send))
STALL = {"at": "500ms", "disk": {"of": "s1", "stall": True}, "for": "2500ms"}


def starts_s(spec: str, *faults: dict[str, Any], **settings: Any) -> list[float]:
    return list(run_with_store(spec, *faults, duration_s=8, **settings).leaderships["start"])


@pytest.mark.parametrize("fault", ["crash", pytest.param("isolate", marks=pytest.mark.soak)])
def test_the_lease_passes_on_when_it_has_expired(fault: str) -> None:
    """The renewal at 3 s lasts until 13 s, and the standbys ask every 3 s."""
    result = run_with_store(LEASE_ROW, {"at": "4s", fault: "leader"}, duration_s=20)

    assert result.leaderships["start"].tolist() == pytest.approx([0, 15], abs=0.2)
    assert not result.metrics["stale_writes"]


def test_the_lease_expires_by_the_clock_of_the_server() -> None:
    step = {"at": "5s", "clock": {"of": "s1", "step": "10s"}}

    assert starts_s(LEASE_ROW, {"at": "4s", "isolate": "leader"}, step) == pytest.approx([0, 6], abs=0.2)


@pytest.mark.parametrize("fault", ["crash", "power_off"])
def test_a_committed_row_survives(fault: str) -> None:
    assert len(starts_s(f"{__name__}:CLAIM", {"at": "2500ms", fault: "s1", "for": "1s"})) == 1


@pytest.mark.soak
def test_a_disk_that_lies_loses_the_row() -> None:
    lying = {"at": "500ms", "disk": {"of": "s1", "lying": True}}

    assert len(starts_s(f"{__name__}:CLAIM", lying, {"at": "2500ms", "power_off": "s1", "for": "1s"})) == 2


def test_a_writer_that_has_waited_for_a_commit_checks_its_condition_again() -> None:
    assert starts_s(f"{__name__}:CLAIM", STALL) == pytest.approx([3], abs=0.1)


def test_reading_and_then_writing_is_a_race_until_the_commit() -> None:
    starts = starts_s(f"{__name__}:CLAIM", STALL, nodes=3, sql="update lease set taken = true")

    assert starts == pytest.approx([3, 3, 3], abs=0.1)


@pytest.mark.parametrize(
    ("lines", "reason"),
    [
        ("begin\nselect * from lease for update", "inside a transaction.*races of READ COMMITTED"),
        ("delete from lease\nbegin\ndelete from lease", "inside a transaction"),
        ("delete from lease; select pg_sleep(1)", "inside a transaction"),
        ("insert into lease select 1 where not exists (select from lease)", "query inside INSERT.*race"),
        ("set default_transaction_isolation = serializable\ndelete from lease", "serialization failures"),
        ("set session characteristics as transaction read only\ndelete from lease", "read-only"),
        ("delete from lease where pg_try_advisory_lock(id)", "query plan"),
        ("insert into lease values (1), (1) on conflict (id) do update set id = 1", "several rows"),
        ("update lease set taken = 1", "integer in a column of the type boolean"),
        ("create table other (id int unique deferrable)", "DEFERRABLE"),
        ("create table other (until timestamp(0))", "the type TIMESTAMP"),
        ("select now() + interval '1 month'", "the interval '1 month'"),
        ("select interval '1.5' minute", "INTERVAL"),  # PostgreSQL truncates it
    ],
)
def test_what_could_differ_from_postgresql_is_refused(lines: str, reason: str) -> None:
    with pytest.raises(NotSimulated, match=f"servers.postgres does not implement .*{reason}"):
        run_with_store(f"{__name__}:SEND", duration_s=1, nodes=1, lines=lines)
