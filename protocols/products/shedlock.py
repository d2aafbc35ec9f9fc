"""A lock around a scheduled job that is never renewed: ShedLock, or `SET key value NX EX seconds` in Redis.

At each scheduled time, every node that is not running the job tries to take the lock, and skips this run if
it cannot. A node leads while it runs the job. Nothing stops the job when its lock expires.

Unless it is given a duration, the job works until just before the next run, as one that polls a queue does.
There is then nearly always a leader, so that the lock can be compared with a leader election.

Sources: lukas-krecan/ShedLock, `LockConfiguration.java`, `SqlStatementsSource.java`,
`StorageBasedLockProvider.java` and `InternalRedisLockProvider.java`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Literal

from protocols.api import (
    MS,
    SECOND,
    Assumptions,
    BrokenRule,
    DeleteLock,
    Environment,
    Group,
    Host,
    NodeId,
    Preset,
    ProtocolSpec,
    Remark,
    Setting,
    Storage,
    Timers,
    message,
    parameter,
    record,
)
from protocols.common.image import Image
from protocols.common.script import Script, Sleep
from protocols.common.validation import seconds
from protocols.lease.base import (
    RequestId,
    contender_role,
    release_on_stop_parameter,
    reply_rules,
    server_role,
)
from protocols.lease.connections import TcpContender, TcpServer

SCHEDULE_START = 1_700_000_000 * SECOND
"""A wall-clock time at which a run is due. It is the time at which simulations start."""
TIME_TO_UNLOCK = 50 * MS
"""How long before the next run a job without a duration ends, so that the lock is free by then."""


@dataclass(frozen=True, slots=True)
class ShedLockParameters:
    """The settings of the lock and of the job. ShedLock has no defaults for the durations."""

    nodes: int = parameter(3, "count", "Number of instances that schedule the job.", 1)
    lock_at_most_for: int = parameter(
        600 * SECOND,
        "duration",
        "lockAtMostFor, or EX in Redis: the lock expires this long after it was taken, even if the job is "
        "still running.",
        1,
        kind="lease",
    )
    lock_at_least_for: int = parameter(
        0,
        "duration",
        "lockAtLeastFor: the lock stays taken for this long even if the job ends sooner, so that a node "
        "whose clock is behind does not repeat the same run.",
        0,
    )
    job_duration: int = parameter(
        0,
        "duration",
        "How long the job runs. With 0 it runs until 50 ms before the next run is due. With the workload "
        "distributed-lock, the job ends early when that workload releases the lock.",
        0,
        kind="hold_time",
    )
    interval: int = parameter(
        60 * SECOND,
        "duration",
        "Interval between scheduled runs. They are due at the same wall-clock time on every node, as with "
        "cron, and the first is due when the scenario starts.",
        1,
        kind="poll",
    )
    time: str = parameter(
        "client",
        "text",
        "Whose wall clock sets and checks the expiry: that of each node (client), or that of the store "
        "(database), as with usingDbTime() and in Redis.",
        one_of=("client", "database"),
        kind="validity",
        mitigation=("database", "the store has to supply the time"),
    )
    unlock: str = parameter(
        "own",
        "text",
        "Which lock a finished job releases: only its own (own), or whichever lock is present, even if a "
        "later run holds it (any, as with a plain DEL).",
        one_of=("own", "any"),
        kind="safeguard",
        mitigation=("own", "each release has to check who holds the lock"),
    )
    durable: bool = parameter(
        True,
        "flag",
        "The store keeps the lock when it restarts, as a database does. Redis loses it in a crash unless it "
        "has an append-only file, and in a failover if the replica lags.",
        kind="safeguard",
        mitigation=(True, "each lock waits for the disk"),
    )
    remembers_row: bool = parameter(
        True,
        "flag",
        "Each process tries to insert the row only once, and afterwards only updates it, as ShedLock does "
        "with a database. If the row is lost, no job runs until a process restarts.",
        internal=True,
    )
    request_timeout: int = parameter(
        5 * SECOND, "duration", "How long a node waits for the store before it skips the run.", 1
    )
    release_on_stop: bool = release_on_stop_parameter(False)


def check(parameters: ShedLockParameters) -> Iterator[str]:
    """Yield an error message for each rule that the parameters break."""
    if parameters.lock_at_least_for > parameters.lock_at_most_for:
        yield "ShedLock refuses a lock_at_least_for that is longer than lock_at_most_for"


def rules(parameters: ShedLockParameters, environment: Environment) -> Iterator[BrokenRule]:
    """Yield a rule if the job outlasts its lock. ShedLock's README asks for a much longer lock."""
    yield from reply_rules("request_timeout", check, parameters, environment)
    if parameters.job_duration > parameters.lock_at_most_for:
        yield BrokenRule.unsafe(
            f"the lock expires after {seconds(parameters.lock_at_most_for)} and is never renewed, but the "
            f"job takes {seconds(parameters.job_duration)}",
            lock_at_most_for=2 * parameters.job_duration,
        )


def derive_timers(parameters: ShedLockParameters, timeout_ns: int) -> Timers:
    """Refuse any `timeout`: the lock expires whether or not its holder is silent."""
    raise ValueError("has no timeout, because its lock is never renewed; set lock_at_most_for instead")


def notices(parameters: ShedLockParameters) -> Iterator[str]:
    """Yield a line if the job has no duration, or if the settings alone let runs skip or repeat."""
    held = max(parameters.job_duration, parameters.lock_at_least_for)
    if not parameters.job_duration:
        yield Remark("without job_duration, the job runs until just before the next run is due")
    if parameters.job_duration > parameters.lock_at_most_for:
        return  # `rules` reports this
    if held >= parameters.interval:
        yield (
            f"the lock is held for {seconds(held)} and a run is due every {seconds(parameters.interval)}, "
            "so jobs are missed even without a fault"
        )
    elif parameters.job_duration and held < 5 * SECOND:
        yield (
            f"the lock is free again after {seconds(held)}, so a node whose clock is behind by more than "
            "that runs the job again; raise lock_at_least_for to prevent this"
        )


Statement = Literal["insert or update", "update"]


@record
class Row:
    """The stored lock. `run` counts the acquisitions; the real row has no such number.

    An empty `locked_by` means that there is no row.
    """

    locked_by: NodeId
    locked_at: int
    lock_until: int
    run: int


@message
class TryLock:
    """Take the lock if it has expired. `now` is the wall clock of the sender."""

    request: RequestId
    now: int
    statement: Statement = "insert or update"

    label = "try lock"


@message
class Unlock:
    """Let the lock expire now, or when lock_at_least_for has passed since `locked_at`."""

    request: RequestId
    now: int
    locked_at: int

    label = "unlock"


@message
class Updated:
    """Whether the statement changed the row, and the row afterwards."""

    request: RequestId
    ok: bool
    row: Row

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "row updated" if self.ok else "no row updated"


class LockDatabase(TcpServer):
    """A database with one row."""

    def __init__(self, host: Host, group: Group, parameters: ShedLockParameters, image: Image) -> None:
        super().__init__(host, dict.fromkeys((TryLock, Unlock), self.on_statement))
        self.parameters = parameters
        self.handlers = {DeleteLock: self.on_delete_lock}
        self.row = image.last(Row) or Row("", 0, 0, 0)
        if not parameters.durable:  # the count of runs is the simulation's own, and goes on
            self.row = Row("", 0, 0, self.row.run)

    def on_statement(self, source: NodeId, asked: TryLock | Unlock) -> None:
        """Update the row if the statement's condition holds."""
        parameters = self.parameters
        row = self.row
        now = asked.now if parameters.time == "client" else self.host.wall()
        if not row.locked_by and (isinstance(asked, Unlock) or asked.statement == "update"):
            self.host.narrate("found no row to update")
            ok = False
        elif isinstance(asked, TryLock):
            ok = row.lock_until <= now
            if not ok:
                self.host.narrate(
                    "refused the lock, which {holder} held for another {left_ns}",
                    holder=row.locked_by,
                    left_ns=row.lock_until - now,
                )
            row = Row(source, now, now + parameters.lock_at_most_for, row.run + 1)
        else:
            ok = row.locked_by == source or parameters.unlock == "any"
            row = replace(row, lock_until=max(now, asked.locked_at + parameters.lock_at_least_for))
        if ok:
            self.row = row
            self.host.save(row)
        self.reply(source, Updated(asked.request, ok, self.row))

    def on_delete_lock(self, source: NodeId, command: DeleteLock) -> None:
        """Delete the row if one of the owners was the last to lock it, even if its job has ended."""
        if self.row.locked_by in command.owners:
            self.host.note("lock_deleted", command.serial, self.row.locked_by)
            self.row = Row("", 0, 0, self.row.run)
            self.host.save(self.row)


class Scheduler(TcpContender):
    """An instance of the application. Its term is the number of the run."""

    def __init__(self, host: Host, group: Group, parameters: ShedLockParameters, image: Storage) -> None:
        super().__init__(host, "monotonic", parameters.release_on_stop)
        self.parameters = parameters
        self.server = group.servers[0]
        self.locked_at = 0
        self._knows_row = False  # LockRecordRegistry

    def run(self) -> Script:
        """Run the job at each scheduled time at which the lock is free."""
        parameters = self.parameters
        due = SCHEDULE_START - 1
        while True:
            # The next time is never the previous one again, although a slow wall clock has not reached it.
            due = max(due + 1, self.host.wall())
            due += (SCHEDULE_START - due) % parameters.interval
            yield Sleep(max(due - self.host.wall(), 0))
            reply: Updated | None = yield from self._try_lock()
            if reply is None:
                self.host.narrate("skipped a run, because the store did not answer")
            elif reply.ok:
                self.host.narrate("found the lock free when a run was due")
                self.locked_at = reply.row.locked_at
                self.lead(reply.row.run)
                self.host.note("job_begun", reply.row.run, due)
                self.begin_tenure(parameters.job_duration or self._time_left(due))
                while not self.is_tenure_over():
                    yield from self.rest(parameters.lock_at_most_for)
                self.give_up()
                yield from self.release(reply.row.run)
            elif reply.row.locked_by:
                self.learn(reply.row.locked_by, reply.row.run)

    def _try_lock(self) -> Script:
        """Try to take the lock, and return the reply or None (StorageBasedLockProvider.doLock)."""
        statement: Statement = "update" if self._knows_row else "insert or update"
        request = TryLock(self.next_request(), self.host.wall(), statement)
        reply: Updated | None = yield from self._ask(request)
        if reply is not None:
            self._knows_row = self.parameters.remembers_row and self.parameters.durable
        return reply

    def _time_left(self, due: int) -> int:
        """Return how long a job without a duration may run, if it was due at that wall-clock time."""
        end = due + self.parameters.interval - TIME_TO_UNLOCK
        return max(end - self.host.wall(), 1)  # a tenure of 0 would never end

    def release(self, term: int | None) -> Script:
        """Unlock. If that fails, the lock stays taken until it expires."""
        yield from self._ask(Unlock(self.next_request(), self.host.wall(), self.locked_at))

    def _ask(self, statement: TryLock | Unlock) -> Script:
        return (yield from self.ask(self.server, statement, self.parameters.request_timeout))


_REDIS = "ShedLock InternalRedisLockProvider.java"
PRESETS = (
    Preset(
        "redis",
        "SET NX EX and DEL in Redis, which is also ShedLock's Redis provider without safeUpdate",
        {
            "time": Setting("database", f"{_REDIS}: the key expires in Redis"),
            "durable": Setting(False, "Redis redis.conf: appendonly is off by default"),
            "unlock": Setting("any", f"{_REDIS}: deleteLock does not compare the value"),
            "remembers_row": Setting(False, f"{_REDIS}: each attempt is a SET NX"),
        },
        release="no particular release",  # that of the source code which was read is not on record
    ),
)

SPEC = ProtocolSpec(
    name="shedlock",
    deviations_of="shedlock",
    summary="A lock that guards a scheduled job and is never renewed: ShedLock, or SET NX EX in Redis",
    parameters=ShedLockParameters,
    roles=(contender_role(Scheduler), server_role(LockDatabase)),
    check=check,
    derive_timers=derive_timers,
    term_name="run",
    releases_lock=True,
    schedule=lambda parameters: (parameters.interval, parameters.job_duration),
    presets=PRESETS,
    # Overlapping runs are measured as split brain.
    assumptions=Assumptions(
        properties=("convergence", "lasting_split", "stability"),
        unguaranteed_because="nobody leads between two runs",
    ),
    rules=rules,
    notices=notices,
    exclusive_leadership=False,
)
