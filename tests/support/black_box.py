"""An oracle for the three results, which sees a run as an operator's logs would show it.

It knows who claimed to lead, which processes ran, when faults struck, when each request was sent and how it
ended, and what arrived at the stores and subscribers. All times are true. It knows nothing of quorums or
readiness, and shares no code with the measurements or with the checkers of the workloads. It is written from
the definitions in docs/reference/rules.md, and must stay independent of their implementation.
"""

from bisect import bisect_right
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import cache
from itertools import pairwise

from protocols.api import MS
from sim.trace.records import (
    BecameLeader,
    Crashed,
    FaultStarted,
    LinksCut,
    LinksHealed,
    LostLeadership,
    Message,
    Operation,
    Paused,
    Record,
    Resumed,
    RunEnded,
    RunStarted,
    SaveStarted,
    Started,
)

STORE = "r1"
VISIBLE_FAULTS = ("crash", "power_off", "pause", "freeze", "isolate", "partition")
"""The faults whose whole effect is on processes and links."""
Span = tuple[int, int]
"""The beginning and the end of a time."""


@dataclass(frozen=True)
class Period:
    """A time in which nothing that the oracle sees changes."""

    from_ns: int
    to_ns: int
    leaders: frozenset[str]  # those that claim to lead, and run
    clients: frozenset[str]  # those that run
    failing: frozenset[str]

    @property
    def unserved(self) -> float:
        """The share of the running clients that are certainly not served."""
        if not self.leaders:
            return 1.0
        return len(self.failing) / len(self.clients) if self.clients else 0.0


@dataclass(frozen=True)
class Disturbance:
    """A time in which some processes are down or paused, or some links are cut, and that does not change."""

    from_ns: int
    to_ns: int
    halted: frozenset[str]
    cut: frozenset[tuple[str, str]]


class BlackBox:
    """What can be seen of one run from outside. Requests need the trace level "summary", and arrivals "full".

    Requests sent before `startup_ns` are left out, since waiting for the first leader is not downtime.
    `interval_ns` is the time between two jobs or configurations, or the window for `limit` admissions.
    """

    def __init__(
        self, records: Iterable[Record], startup_ns: int, workload: str, interval_ns: int, limit: int
    ) -> None:
        self.records = records = list(records)
        self.workload = workload
        self.interval_ns = interval_ns
        self.limit = limit
        self.start = next(each for each in records if isinstance(each, RunStarted))
        self.startup_ns = startup_ns
        self.end_ns = next(each.at_ns for each in records if isinstance(each, RunEnded))
        self.faults = [each for each in records if isinstance(each, FaultStarted) and not each.missed]
        seen = (BecameLeader, LostLeadership, Started, Crashed, Paused, Resumed)
        self.events = [each for each in records if isinstance(each, seen)]
        self.elections = [each for each in self.events if isinstance(each, BecameLeader)]
        self.halts = [each for each in self.events if isinstance(each, Crashed | Paused)]
        self.disturbances = list(self._find_disturbances())
        self.messages = [record for record in records if isinstance(record, Message)]
        self.saves = [record for record in records if isinstance(record, SaveStarted)]
        self.operations = [record for record in records if isinstance(record, Operation)]
        self.operations.sort(key=lambda request: request.at_ns)
        sent = [request for request in self.operations if request.at_ns >= startup_ns]
        self.requests = [each for each in sent if self.is_timely(each) or not self._is_interrupted(each)]
        # The scheduler and the lock have no clients but the store for which they work.
        self.clients = self.start.clients or self.start.resources
        self.failures = {
            client: merge([*self._failures(client), *self._find_silences(client)]) for client in self.clients
        }
        self.periods = list(self._periods())

    def _find_disturbances(self) -> Iterator[Disturbance]:
        kinds = (Crashed, Paused, Started, Resumed, LinksCut, LinksHealed, RunEnded)
        changes = [record for record in self.records if isinstance(record, kinds)]
        halted: frozenset[str] = frozenset()
        cut: frozenset[tuple[str, str]] = frozenset()
        for change, following in pairwise(changes):
            if isinstance(change, Crashed | Paused):
                halted |= {change.node}
            elif isinstance(change, Started | Resumed):
                halted -= {change.node}
            elif isinstance(change, LinksCut):
                cut = cut.union(change.links)
            elif isinstance(change, LinksHealed):
                cut = cut.difference(change.links)
            if (halted or cut) and change.at_ns < following.at_ns:
                yield Disturbance(change.at_ns, following.at_ns, halted, cut)

    def is_timely(self, request: Operation) -> bool:
        """Return whether the request succeeded within the client timeout."""
        waited_ns = request.completed_at_ns - request.at_ns
        return request.outcome == "ok" and waited_ns <= self.start.client_timeout_ns

    def _runs_until(self, node: str, at_ns: int) -> int:
        """Return when the node next crashes or is paused, or else the end of the run."""
        halts = (each.at_ns for each in self.halts if each.node == node and each.at_ns >= at_ns)
        return next(halts, self.end_ns)

    def _is_interrupted(self, request: Operation) -> bool:
        """Return whether the client or the run ended before the request was answered or overdue."""
        decided_ns = request.at_ns + self.start.client_timeout_ns
        if request.completed_at_ns >= 0:
            decided_ns = min(decided_ns, request.completed_at_ns)
        return self._runs_until(request.client, request.at_ns) <= decided_ns

    def _failures(self, client: str) -> Iterator[Span]:
        """Yield the times from each request that failed until the client's next timely success."""
        own = [each for each in self.requests if each.client == client]
        successes = sorted(each.completed_at_ns for each in own if self.is_timely(each))
        successes.append(self.end_ns + 1)
        until_ns = -1
        for request in own:
            if request.at_ns >= until_ns and not self.is_timely(request):
                success_ns = successes[bisect_right(successes, request.at_ns)]
                until_ns = min(success_ns, self._runs_until(client, request.at_ns))
                yield request.at_ns, self._find_idle_ns(own, request.at_ns, until_ns)

    def _find_idle_ns(self, own: list[Operation], failed_ns: int, until_ns: int) -> int:
        """Return from when a failing client was idle after it had found no leader, or else `until_ns`."""
        success = next((each for each in own if each.completed_at_ns == until_ns), None)
        if success is None or not self.is_timely(success):
            return until_ns
        earlier = [each for each in own if failed_ns <= each.at_ns < success.at_ns]
        if not earlier or any(each.completed_at_ns < 0 for each in earlier):
            return until_ns
        last = max(earlier, key=lambda each: each.completed_at_ns)
        was_idle = success.at_ns - last.completed_at_ns > self.start.client_timeout_ns
        if was_idle and self._may_have_lacked_leader(last.at_ns, last.completed_at_ns):
            return last.completed_at_ns
        return until_ns

    def _may_have_lacked_leader(self, from_ns: int, to_ns: int) -> bool:
        """Return whether a process was halted, a link was cut or the leader changed between two times."""
        claims = [each for each in self.events if isinstance(each, BecameLeader | LostLeadership)]
        earlier = [claim for claim in claims if claim.at_ns <= from_ns]
        is_vacant = not earlier or isinstance(earlier[-1], LostLeadership)
        has_changed = any(from_ns <= claim.at_ns <= to_ns for claim in claims)
        is_disturbed = any(each.from_ns < to_ns and from_ns < each.to_ns for each in self.disturbances)
        return is_vacant or has_changed or is_disturbed

    def list_arrivals(self, client: str) -> list[int]:
        """Return when the client received what it is there for. A repetition is worth nothing."""
        saves = [save for save in self.saves if save.node == client]
        first_ns: dict[int, int] = {}  # by the number of the job or configuration
        if self.workload == "rate-limiter":  # the clients share the limit, so any admission counts
            return [save.at_ns for save in self.saves if save.type == "Spent"]
        if self.workload == "distributed-lock":
            return [write.at_ns for write in self.list_delivered("StoreWrite")]
        if self.workload == "database-primary":  # a leader that can only answer reads is not effective
            own = (
                request for request in self.requests if request.client == client and self.is_timely(request)
            )
            return sorted(request.completed_at_ns for request in own if request.command[0] == "put")
        for save in saves:
            if save.type == "JobStarted":
                first_ns.setdefault(save.fields["job"], save.at_ns)
            elif save.type == "Configured" and save.fields["number"] > max(first_ns, default=0):
                first_ns[save.fields["number"]] = save.at_ns
        return list(first_ns.values())

    def list_delivered(self, *types: str) -> list[Message]:
        """Return the messages of these types that arrived, in that order."""
        return [
            message for message in self.messages if message.type in types and message.outcome == "delivered"
        ]

    def _find_silences(self, client: str) -> Iterator[Span]:
        """Yield the times from when a job, configuration or admission was due until it came, if too late."""
        arrivals_ns = self.list_arrivals(client)
        for index, (last_ns, next_ns) in enumerate(pairwise([*arrivals_ns, self.end_ns])):
            if self.workload in ("job-scheduler", "config-updates"):
                due_ns, until_ns = last_ns + self.interval_ns, min(next_ns, self._runs_until(client, last_ns))
                if until_ns - due_ns > self.start.client_timeout_ns:
                    yield due_ns, until_ns
            elif self.workload == "rate-limiter" and index + 1 >= self.limit:
                due_ns = max(last_ns, arrivals_ns[index + 1 - self.limit] + self.interval_ns)
                if self._has_refused(due_ns + self.start.client_timeout_ns, next_ns):
                    yield due_ns, next_ns

    def _has_refused(self, from_ns: int, to_ns: int) -> bool:
        """Return whether a request was refused in that time, before the next admission was asked for."""
        asked_ns = [
            request.at_ns
            for request in self.requests
            if request.value is True and request.completed_at_ns >= to_ns
        ]
        to_ns = min([to_ns, *asked_ns])
        return any(
            request.value is False and from_ns < request.at_ns and request.completed_at_ns < to_ns
            for request in self.requests
        )

    def _periods(self) -> Iterator[Period]:
        changes = [(self.start.at_ns, "running", "", False), (self.end_ns, "running", "", False)]
        for event in self.events:
            state = "claiming" if isinstance(event, BecameLeader | LostLeadership) else "running"
            changes.append(
                (event.at_ns, state, event.node, isinstance(event, BecameLeader | Started | Resumed))
            )
        for client, failures in self.failures.items():
            for from_ns, to_ns in failures:
                changes += [(from_ns, "failing", client, True), (to_ns, "failing", client, False)]
        changes.sort(key=lambda change: change[0])
        nodes: dict[str, frozenset[str]] = dict.fromkeys(("claiming", "running", "failing"), frozenset())
        for (from_ns, state, node, enters), (to_ns, *_) in pairwise(changes):
            nodes[state] = nodes[state] | {node} if enters else nodes[state] - {node}
            if from_ns < to_ns:
                leaders = nodes["running"] & nodes["claiming"]
                clients = nodes["running"].intersection(self.clients)
                yield Period(from_ns, to_ns, leaders, clients, clients & nodes["failing"])

    def seconds(self, weight: Callable[[Period], float], from_ns: int = 0, to_ns: int | None = None) -> float:
        """Return the time between the two instants, with each period counted by its weight."""
        to_ns = self.end_ns if to_ns is None else to_ns
        lengths = ((each, min(each.to_ns, to_ns) - max(each.from_ns, from_ns)) for each in self.periods)
        return sum(weight(each) * length_ns for each, length_ns in lengths if length_ns > 0) / 1e9

    def find_leadership_start_ns(self, node: str, term: int) -> int:
        """Return since when a node had led without a break when it claimed this term.

        A leader of Bully or of a ring may claim a new term without stepping down first.
        """
        since_ns = None
        for event in self.events:
            if event.node != node:
                continue
            if isinstance(event, LostLeadership | Crashed):
                since_ns = None
            elif isinstance(event, BecameLeader):
                if since_ns is None:
                    since_ns = event.at_ns
                if event.term == term:
                    return since_ns
        raise AssertionError(f"{node} never claimed the term {term}")

    def leaders_before(self, at_ns: int) -> frozenset[str]:
        """Return the running nodes that claimed to lead just before the instant."""
        return next(
            (each.leaders for each in self.periods if each.from_ns < at_ns <= each.to_ns), frozenset()
        )


def join(spans: Iterable[Span]) -> list[Span]:
    """Return spans that are in order and do not overlap, with those that touch made one."""
    joined: list[Span] = []
    for from_ns, to_ns in spans:
        if joined and joined[-1][1] == from_ns:
            joined[-1] = joined[-1][0], to_ns
        else:
            joined.append((from_ns, to_ns))
    return joined


def merge(spans: Iterable[Span]) -> list[Span]:
    """Return the same times in order, and without overlaps."""
    merged: list[Span] = []
    for from_ns, to_ns in sorted(spans):
        if merged and from_ns < merged[-1][1]:
            merged[-1] = merged[-1][0], max(merged[-1][1], to_ns)
        else:
            merged.append((from_ns, to_ns))
    return merged


# Elections ---------------------------------------------------------------------------------------


@dataclass(frozen=True)
class TimedElection:
    """An election that replaced a leader which was halted or isolated when it lost its role."""

    failed_ns: int  # since when it had been so without a break, whatever faults began or ended meanwhile
    elected_ns: int
    is_exact: bool  # whether all was well until `failed_ns`, so that it cannot have failed earlier


def time_elections(box: BlackBox) -> Iterator[TimedElection]:
    """Yield the elections whose start can be seen from outside, however many faults overlap."""
    for old, new in pairwise(box.elections):
        losses = (each for each in box.events if isinstance(each, LostLeadership) and each.node == old.node)
        lost_ns = min([new.at_ns, *(loss.at_ns for loss in losses if loss.at_ns > old.at_ns)])
        is_announcement = old.node == new.node and lost_ns == new.at_ns  # as in Bully
        if is_announcement or len(box.leaders_before(old.at_ns + 1)) != 1:
            continue
        disabling = [each for each in box.disturbances if _is_disabled(box, old.node, each)]
        for from_ns, to_ns in join((each.from_ns, each.to_ns) for each in disabling):
            if old.at_ns < from_ns <= lost_ns <= to_ns and from_ns < box.start.duration_ns:
                yield TimedElection(from_ns, new.at_ns, _was_well_until(box, from_ns))


def _is_disabled(box: BlackBox, node: str, disturbance: Disturbance) -> bool:
    """Return whether a node is halted, or has no link to or from any other contender or server."""
    others = {*box.start.contenders, *box.start.servers} - {node}
    links = {(node, other) for other in others} | {(other, node) for other in others}
    return node in disturbance.halted or links <= disturbance.cut


def _was_well_until(box: BlackBox, at_ns: int) -> bool:
    """Return whether a fault began then, and the earlier ones were over and had no hidden effect."""
    earlier = [fault for fault in box.faults if fault.at_ns < at_ns]
    are_visible = all(fault.action in VISIBLE_FAULTS for fault in earlier)
    are_over = not any(each.from_ns < at_ns <= each.to_ns for each in box.disturbances)
    return are_visible and are_over and any(fault.at_ns == at_ns for fault in box.faults)


def find_longest_wait_ns(box: BlackBox) -> int:
    """Return the longest stretch in which no running node claimed to lead, or the store was halted."""
    store_halts = [(each.from_ns, each.to_ns) for each in box.disturbances if STORE in each.halted]
    vacancies = [(each.from_ns, each.to_ns) for each in box.periods if not each.leaders]
    waits = join(merge([*store_halts, *vacancies]))
    return max(
        (to_ns - from_ns for from_ns, to_ns in waits if 0 < from_ns < box.start.duration_ns), default=0
    )


# Downtime ----------------------------------------------------------------------------------------


def bound_downtime(box: BlackBox) -> tuple[float, float]:
    """Return the least and the most seconds of downtime, for a run whose clients never halt."""
    least_s = most_s = 0.0
    slow_writes = list(_find_slow_writes(box))
    for client in box.clients:
        certain = [*box.failures[client], *_find_times_without_leader(box, client)]
        least_s += _count_seconds(box, certain)
        most_s += _count_seconds(box, [*certain, *slow_writes, *_find_doubtful_gaps(box, client)])
    return least_s / len(box.clients), most_s / len(box.clients)


def _count_seconds(box: BlackBox, spans: Iterable[Span]) -> float:
    """Return the time that the spans cover between the first leader and the duration."""
    lengths_ns = (
        min(to_ns, box.start.duration_ns) - max(from_ns, box.startup_ns) for from_ns, to_ns in merge(spans)
    )
    return sum(length_ns for length_ns in lengths_ns if length_ns > 0) / 1e9


def _find_times_without_leader(box: BlackBox, client: str) -> Iterator[Span]:
    """Yield the times in which nobody who claims to lead has a link to both the client and the store."""
    rewirings = [record for record in box.records if isinstance(record, LinksCut | LinksHealed)]
    claims = [event for event in box.events if isinstance(event, BecameLeader | LostLeadership)]
    instants_ns = sorted({box.end_ns, *(record.at_ns for record in (*rewirings, *box.events))})
    for from_ns, to_ns in pairwise(instants_ns):
        earlier = [claim for claim in claims if claim.at_ns <= from_ns]
        if earlier and _is_release(box, earlier[-1]):
            continue
        cut: set[tuple[str, str]] = set()
        for rewiring in rewirings:
            if rewiring.at_ns <= from_ns:
                cut = (
                    cut.union(rewiring.links) if isinstance(rewiring, LinksCut) else cut - set(rewiring.links)
                )
        if all(cut & {(leader, client), (leader, STORE)} for leader in box.leaders_before(to_ns)):
            yield from_ns, to_ns


def _is_release(box: BlackBox, record: Record) -> bool:
    """Return whether a holder gave its lock back, which it cannot do over a link that is cut."""
    if not isinstance(record, LostLeadership) or not record.released:
        return False
    sent = (message for message in box.messages if message.sent_at_ns == record.at_ns)
    return not any(message.source == record.node and message.outcome == "cut" for message in sent)


def _find_doubtful_gaps(box: BlackBox, client: str) -> Iterator[Span]:
    """Yield the times between two arrivals that were long, or in which a link or a leader was lost.

    In any other gap the client was served, since it was before and afterwards, and nothing has changed.
    """
    losses = [record for record in box.records if isinstance(record, LinksCut | LostLeadership | Paused)]
    losses_ns = [loss.at_ns for loss in losses if not _is_release(box, loss)]
    for last_ns, next_ns in pairwise([box.startup_ns, *box.list_arrivals(client), box.end_ns]):
        is_long = next_ns - last_ns > box.interval_ns + box.start.client_timeout_ns
        if is_long or any(last_ns <= at_ns <= next_ns for at_ns in losses_ns):
            yield last_ns, next_ns


def _find_slow_writes(box: BlackBox) -> Iterator[Span]:
    """Yield the times in which the latest leader waited for a write that exceeded the client timeout."""
    for write in box.list_delivered("StoreWrite"):
        if write.at_ns - write.sent_at_ns > box.start.client_timeout_ns:
            successions_ns = [led.at_ns for led in box.elections if led.term > write.fields["term"]]
            yield write.sent_at_ns, min([write.at_ns, *successions_ns])


# Harm --------------------------------------------------------------------------------------------


def bound_stale_reads(box: BlackBox) -> tuple[int, int]:
    """Return the least and the most reads of a value that had been overwritten.

    A read is certainly stale if a whole write lay between it and the write of its value. The order of
    concurrent writes cannot be seen, so any other answer of a replaced leader from its own log may be stale.
    """
    confirmed = [request for request in box.operations if request.outcome == "ok"]
    writes = [request for request in confirmed if request.command[0] == "put"]
    reads = [request for request in confirmed if request.command[0] == "get"]
    written_ns = {None: -1} | {write.command[2]: write.completed_at_ns for write in writes}
    certain = doubtful = 0
    for read in reads:
        since_ns = written_ns.get(read.value, box.end_ns)
        between = (write for write in writes if since_ns < write.at_ns and write.completed_at_ns < read.at_ns)
        is_replaced = any(led.term > read.term and led.at_ns < read.at_ns for led in box.elections)
        if any(write.command[1] == read.command[1] for write in between):
            certain += 1
        elif is_replaced and not box.start.resources:
            doubtful += 1
    return certain, certain + doubtful


def has_stale_write(box: BlackBox) -> bool:
    """Return whether a store or subscriber saved a leader's write after it had heard from a later leader."""
    saved = {(save.node, save.at_ns) for save in box.saves if save.type != "Admitted"}
    highest_term: Counter[str] = Counter()
    for request in box.list_delivered("StoreRead", "StoreWrite"):
        term = request.fields["term"]
        if term < highest_term[request.target] and (request.target, request.at_ns) in saved:
            return True
        highest_term[request.target] = max(highest_term[request.target], term)
    return False


def has_overlapping_sections(box: BlackBox) -> bool:
    """Return whether a leader entered the critical section before another had left it, or lost its role."""
    leaders: set[str] = set()
    inside: set[str] = set()
    for each in sorted([*box.events, *box.list_delivered("StoreWrite")], key=lambda each: each.at_ns):
        if isinstance(each, BecameLeader):
            leaders.add(each.node)
        elif isinstance(each, LostLeadership | Crashed):
            leaders.discard(each.node)
            inside.discard(each.node)
        elif isinstance(each, Message) and each.fields["action"][0] == "leave":
            inside.discard(each.source)
        elif isinstance(each, Message) and each.source in leaders:
            if inside - {each.source}:
                return True
            inside.add(each.source)
    return False


def bound_admissions_over_limit(box: BlackBox) -> tuple[int, int]:
    """Return the least and the most admissions that no single limiter with fixed windows could have made.

    A node has admitted a request if it did not refuse it at once. The request has certainly reached the
    backend only if the node has confirmed it.
    """
    refusals: Counter[tuple[str, str, int, int]] = Counter()
    confirmations: Counter[tuple[str, str, int]] = Counter()
    for reply in box.messages:
        if reply.type == "Reply" and reply.target in box.clients:
            call = reply.source, reply.target, reply.fields["serial"]
            if reply.fields["value"] is True:
                confirmations[call] = 1  # it answers a retry without a new admission
            else:
                refusals[*call, reply.sent_at_ns] += 1
    admitted_ns, confirmed_ns = [], []
    for request in box.list_delivered("Request"):
        call = request.target, request.source, request.fields["serial"]
        at_ns = _find_time_of_handling(box, request)
        if refusals[*call, at_ns]:
            refusals[*call, at_ns] -= 1
            continue
        admitted_ns.append(at_ns)
        if confirmations[call]:
            confirmations[call] -= 1
            confirmed_ns.append(at_ns)
    shortest_ns = box.interval_ns * 999 // 1000 - 20 * MS  # the tolerances in docs/concepts/choosing.md
    return count_excess(confirmed_ns, shortest_ns, box.limit), count_excess(
        admitted_ns, box.interval_ns, box.limit
    )


def _find_time_of_handling(box: BlackBox, message: Message) -> int:
    """Return when the message arrived or, if its target was paused then, when that resumed."""
    own = [
        event for event in box.events if event.node == message.target and isinstance(event, Paused | Resumed)
    ]
    following = next((event for event in own if event.at_ns > message.at_ns), None)
    return following.at_ns if isinstance(following, Resumed) else message.at_ns


def count_excess(admissions_ns: list[int], window_ns: int, limit: int) -> int:
    """Return the fewest admissions beyond the limit, for any windows that last at least `window_ns`."""
    times_ns = sorted(admissions_ns)

    @cache
    def count_after(edge_ns: int) -> int:
        first, earliest, latest = (bisect_right(times_ns, edge_ns + n * window_ns) for n in range(3))
        if first == len(times_ns):
            return 0
        # A longer window helps only if it takes in an admission, and one of twice the length can be split.
        ends_ns = [edge_ns + window_ns, *times_ns[earliest:latest]]
        return min(
            max(0, bisect_right(times_ns, end_ns) - first - limit) + count_after(end_ns) for end_ns in ends_ns
        )

    # Begin early enough for the windows to have any alignment. A warm-up admits requests before time 0.
    return count_after(min(times_ns, default=0) - 2 * window_ns)
