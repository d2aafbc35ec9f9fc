"""The causal chain of a failure: the few steps, on any node, that show how it came about.

The failing run is replayed with its happens-before relation (`sim.engine.steps`). The causal past of a
violation contains nearly the whole run, so it is reduced in four stages:

1. TCP is removed: a payload counts as sent once and received once.
2. Steps of the same shape, such as heartbeats, are folded into the last of them.
3. The rest is ranked; `_Past.rank` has the criteria.
4. The run is replayed without each message that ranks high. If it fails in the same way, the message is left
   out, as in the minimisation of DEMi (Scott et al., NSDI 2016).

The ranking is a heuristic. Every line is a fact about the run, but a step that matters may be missing.
"""

from __future__ import annotations

from bisect import insort_left
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import islice
from operator import attrgetter
from statistics import median_low
from typing import Any

from analysis.formatting import format_duration
from analysis.measures.state_history import started
from leadersim._cases.editing import Case
from leadersim._diagnosis import narration
from leadersim._diagnosis.failure import FailureSignature
from leadersim._diagnosis.injected import liveness_faults
from leadersim._loading import from_dict
from protocols.api import MS
from protocols.registry import BUILT_IN
from protocols.tcp import RETRANSMISSION, Segment
from sim.engine.run_limits import events, work_s
from sim.engine.steps import Note, Sent, Step, Write
from sim.faults import fault_name
from sim.run import Replay, replay
from sim.schema.quantities import duration
from sim.trace import records
from sim.trace.node_names import NodeNames

MAX_STEPS, MAX_EVENTS = 14, 10
"""How many steps of processes are shown, and how many faults, crashes and restarts."""
MAX_DECISIVE = 5
"""If more steps than this are decisive, the mark would single out none, and it is left out."""
CANDIDATES = 40
"""How many of the highest-ranking steps are considered."""
WINDOW_EVENTS = 100_000
"""About how many events of the engine are recorded. In a longer run they are the last ones."""
MIN_SCORE = 3
"""Steps with a lower score are not shown, even if there is room; see `_Past.rank`."""
LATE_FACTOR = 4
"""A message is late if it takes this many times the median delay of the run."""
_ROLES = (records.Led, records.Followed, records.ServiceLed, records.ServiceFollowed)


@dataclass(frozen=True, slots=True)
class Link:
    """One line of a causal chain.

    Attributes:
        at_ns: The simulated time, in nanoseconds.
        node: The node, or "" for a fault or the violation.
        text: What happened.
        effects: What the node did in response.
        decisive: Whether the message was unusual, and a replay without it did not fail in the same way.
    """

    at_ns: int
    node: str
    text: str
    effects: str = ""
    decisive: bool = False


@dataclass(frozen=True, slots=True)
class Chain:
    """The lines of a causal chain in order of time, and sentences about what it cannot show."""

    links: tuple[Link, ...]
    limits: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class _Candidate:
    """A step that may be shown. `delivery` is the number of its message if a replay can test it, or 0."""

    index: int
    link: Link
    delivery: int = 0
    unusual: bool = False
    stays: bool = False  # it is shown even if the run fails without it
    is_opaque: bool = False  # it neither saves nor reports anything, so only its variables show what it did
    is_optional: bool = False  # it is left out if it did nothing


def causal_chain(case: Case, signature: FailureSignature, budget_s: float = 2.0) -> Chain:
    """Return the causal chain of a failure. `budget_s` limits the replays, in the seconds of `work_s`."""
    scenario, before = from_dict(case), events()
    at_ns = signature.occurs_at(case)
    if at_ns is None:
        return Chain((), ("The failure did not recur in a replay, so its steps cannot be shown.",))
    from_ns = max(0, at_ns - at_ns * WINDOW_EVENTS // max(1, events() - before))
    names = [fault_name(entry) for entry in case.get("faults", ())]
    run = partial(replay, scenario, case["seed"], signature.name)
    violation, fixed, ranked = run((from_ns, at_ns), partial(_candidates, names))
    is_hosted = scenario.protocol.spec.is_hosted
    end_s = work_s() + budget_s
    shown: list[_Candidate] = []
    for candidate in ranked:
        if len(shown) == MAX_STEPS:
            break
        if violation and candidate.delivery and not is_hosted and work_s() < end_s:
            until_ns = at_ns + (at_ns - candidate.link.at_ns) // 10  # a dropped message shifts later ones
            again = run((until_ns + 1, until_ns), attrgetter("violation"), drop=candidate.delivery)
            if again is None or again.evidence != violation.evidence:
                candidate = replace(candidate, link=replace(candidate.link, decisive=candidate.unusual))
            elif not candidate.stays:
                continue
        shown.append(candidate)
    watch = {candidate.index for candidate in shown if candidate.is_opaque and not is_hosted}
    read = partial(_variables, scenario.protocol.name in BUILT_IN)
    variables = run((from_ns, at_ns), read, watch=watch) if watch else {}
    links: list[Link] = []
    for each in sorted([*fixed, *shown], key=attrgetter("index")):
        link = replace(
            each.link, effects="; ".join(filter(None, (variables.get(each.index), each.link.effects)))
        )
        if link not in links and (link.effects or not each.is_optional):
            links.append(link)
    _add_isolation(links, case, at_ns)
    decisive = sum(link.decisive for link in links)
    links = [replace(link, decisive=link.decisive and decisive <= MAX_DECISIVE) for link in links]
    # Linearizability is checked after the run, so the replay does not see its violation.
    found = violation or (signature.finding(case) if signature.is_bug else None)
    if found is not None:
        links.append(Link(found.at_ns, "", found.evidence))
    limits = {
        f"The failure depends on the details of this run: a replay without any one of {decisive} of these "
        "messages did not fail in the same way.": decisive > MAX_DECISIVE,
        "The failure has no single moment, so these steps stand out in the run as a whole.": not found,
        f"Before {narration.format_time(from_ns)}, only faults and changes of leader were recorded.": from_ns,
        "The timers, variables and files of a hosted program are not visible, and no message was tested by "
        "a replay.": is_hosted,
    }
    return Chain(
        _named(links, NodeNames(scenario.names)), tuple(text for text, applies in limits.items() if applies)
    )


def _named(links: Sequence[Link], names: NodeNames) -> tuple[Link, ...]:
    """Return the lines with the user's names for the nodes, which a replay does not use."""
    named = names.in_text
    return tuple(
        replace(link, node=named(link.node), text=named(link.text), effects=named(link.effects))
        for link in links
    )


def _add_isolation(links: list[Link], case: Case, until_ns: int) -> None:
    """Insert the isolation by the liveness check, which has no step of its own."""
    isolation = liveness_faults(case).get("isolate")
    if isolation and (at_ns := duration(isolation["at"])) <= until_ns:
        text = f"{fault_name(isolation)} (by liveness.isolate) begins"
        insort_left(links, Link(at_ns, "", text), key=attrgetter("at_ns"))


def _variables(is_ours: bool, run: Replay) -> dict[int, str]:
    return {s.index: narration.describe_variables(s.changes, is_ours) for s in run.steps if s.changes}


def _candidates(
    names: Sequence[str], run: Replay
) -> tuple[records.Violated | None, list[_Candidate], list[_Candidate]]:
    """Return the violation, the faults and restarts to show, and the other steps, the highest rank first."""
    past = _Past(run)
    faults = {(each.fault, each.targets): each for each in run.records if type(each) is records.FaultStarted}
    groups = {id(event): nodes for event, nodes in run.groups}  # records are not hashable
    texts = {
        step: narration.describe_event(step.trigger, faults, names, groups.get(id(step.trigger), ()))
        for step in run.steps
        if step.kind == "event"
    }
    happened = [step for step, text in texts.items() if text]
    fixed = [_Candidate(step.index, past.link(step, texts[step])) for step in happened[-MAX_EVENTS:]]
    if earlier := happened[:-MAX_EVENTS]:
        more = f" (further faults and restarts that are not shown: {len(earlier) - 1})" * (len(earlier) > 1)
        text = texts[earlier[0]] + more
        fixed.append(_Candidate(earlier[0].index, Link(earlier[0].at_ns, "", text)))
    return run.violation, fixed, [past.candidate(step) for step in islice(past.rank(), CANDIDATES)]


def _is_retransmission(step: Step | None) -> bool:
    return step is not None and step.kind == "timer" and step.trigger.endswith(RETRANSMISSION)


class _Streams:
    """Reassembles the TCP connections of a run. Messages that do not use TCP pass through."""

    def __init__(self) -> None:
        self._payloads: dict[tuple[Hashable, int], Sent] = {}
        self._arrived: set[tuple[Hashable, int]] = set()
        self._expected: dict[Hashable, int] = {}

    @staticmethod
    def _stream(sent: Sent) -> Hashable:
        segment = narration.packet(sent)
        return sent.source, sent.target, type(sent.message).__name__, segment.connection, segment.from_opener

    def send(self, sent: Sent) -> list[Sent]:
        """Return the message that the process sent, or nothing for a retransmission or acknowledgement."""
        if type(packet := narration.packet(sent)) is not Segment:
            return [] if narration.is_transport(packet) else [sent]
        key = self._stream(sent), packet.number
        if key in self._payloads:
            return []
        self._expected.setdefault(*key)  # recording may begin in the middle of a connection
        origin = None if _is_retransmission(sent.step) else sent.step
        self._payloads[key] = Sent(sent.source, sent.target, packet.payload, origin)
        return [self._payloads[key]] if origin else []

    def receive(self, step: Step) -> list[Sent]:
        """Return the messages that reach the process in a step. A segment can release several, or none."""
        sent, ready = step.trigger, []
        if type(packet := narration.packet(sent)) is not Segment:
            return [] if narration.is_transport(packet) else [sent]
        stream = self._stream(sent)
        self._arrived.add((stream, packet.number))
        while (key := (stream, self._expected.get(stream, -1))) in self._arrived and key in self._payloads:
            self._payloads[key].receipts.append(step)
            ready.append(self._payloads[key])
            self._expected[stream] += 1
        return ready


class _Past:
    """The steps of a run as its protocol sees them, that is, without the transport."""

    def __init__(self, run: Replay) -> None:
        start = started(run.records)
        self._steps, self._members = run.steps, {*start.contenders, *start.servers}
        self._involved = {*(run.violation.nodes if run.violation else ())} or self._members
        self._at_violation = run.violation is not None
        self._violated_at_ns = run.violation.at_ns if run.violation else -1
        self._received: defaultdict[Step, list[Sent]] = defaultdict(list)
        self._effects: defaultdict[Step, list[Any]] = defaultdict(list)
        self._remove_transport()
        self._visible = [
            step
            for step in run.steps
            if step.kind != "event"
            and (
                self._received[step]
                or self._effects[step]
                or (step.kind == "timer" and not _is_retransmission(step))
            )
        ]
        self._starts: defaultdict[str, list[int]] = defaultdict(list)
        for step in run.steps:
            if type(step.trigger) is records.Started and step.trigger.incarnation:
                self._starts[step.node].append(step.index)
        sent = [
            e for step in run.steps for e in self._effects[step] if type(e) is Sent and e.target != e.source
        ]
        delays = [each.receipts[0].at_ns - each.step.at_ns for each in sent if each.receipts and each.step]
        self._late_ns = max(LATE_FACTOR * median_low(delays or [0]), 10 * MS)
        due_ns = run.steps[-1].at_ns - self._late_ns if run.steps else 0
        self._lost = {each for each in sent if not each.receipts and each.step and each.step.at_ns < due_ns}
        self._remarks = {step: ", ".join(self._unusual(step)) for step in self._visible}
        self._similar: dict[Step, int] = {}  # how many earlier steps have the same shape
        self._unique: set[Step] = set()  # steps whose shape occurs once on their node
        self._spine: set[Step] = set()  # the violating step, its triggers, and writes read at a restart

    def _remove_transport(self) -> None:
        """Treat each payload as sent by its first segment, and as received when TCP delivers it."""
        streams = _Streams()
        for step in self._steps:
            if step.kind == "message":
                self._received[step] = streams.receive(step)
            for effect in step.effects:
                if type(effect) is Sent:
                    self._effects[step] += streams.send(effect)
                elif getattr(effect, "reason", "") != "crashed":  # the crash has a line of its own
                    self._effects[step].append(effect)

    def _unusual(self, step: Step) -> Iterator[str]:
        """Yield what is unusual about the message that a step handles."""
        for sent in self._received[step][:1]:
            if sent.step is None:
                return
            if step is not sent.receipts[0]:
                yield "a duplicate"
            if (delay_ns := step.at_ns - sent.step.at_ns) > self._late_ns:
                yield f"{format_duration(delay_ns)} after it was sent"
            for node in dict.fromkeys((sent.source, sent.target)):
                if any(sent.step.index < index < step.index for index in self._starts[node]):
                    yield f"from before the restart of {node}"

    # Causes -------------------------------------------------------------------------------------

    def _cause(self, step: Step) -> Step | None:
        return self._received[step][0].step if self._received[step] else step.cause

    def _triggers(self, step: Step | None) -> Iterator[Step]:
        """Yield a step and those whose messages led to it, back to a timer and the step that set it."""
        while step is not None:
            if step in self._remarks:
                yield step
                if step.kind == "timer":
                    yield from [step.cause] if step.cause in self._remarks else []
                    return
            step = self._cause(step)

    def _happened_before(self) -> list[Step]:
        """Return the visible steps that could have influenced the nodes involved."""
        reached = dict.fromkeys({*self._involved, *(s.node for s in self._visible[-1:])}, len(self._steps))
        for step in reversed(self._steps):
            if step.index <= reached.get(step.node, -1) and (cause := step.cause):
                reached[cause.node] = max(reached.get(cause.node, -1), cause.index)
        return [step for step in self._visible if step.index <= reached.get(step.node, -1)]

    def _features(self, step: Step) -> frozenset[Hashable]:
        """Return the shapes of a step's trigger and effects, whichever node takes it."""
        found: set[Hashable] = {step.trigger} if step.kind == "timer" else set()
        for sent in self._received[step]:
            found.add(("receives", narration.shape(sent.message, self._members), bool(self._remarks[step])))
        for effect in self._effects[step]:
            if type(effect) is Sent:
                found.add(("sends", narration.shape(effect.message, self._members), effect in self._lost))
            elif type(effect) is Write:
                found.add(
                    ("saves", narration.shape(effect.record, self._members), effect.synced_at_ns is None)
                )
            else:
                found.add(effect.kind if type(effect) is Note else narration.shape(effect, self._members))
        return frozenset(found)

    def _has(self, step: Step, *kinds: type) -> bool:
        return any(isinstance(effect, kinds) for effect in self._effects[step])

    # Ranking ------------------------------------------------------------------------------------

    def _direct_causes(self, past: Sequence[Step]) -> defaultdict[Step, float]:
        """Return weights for the steps that led directly to the violation, or to the state of its nodes."""
        # A liveness check is no step, so the last step before its violation is arbitrary.
        ends = [(past[-1], 6.0)] if past[-1].at_ns == self._violated_at_ns else []
        self._spine = {step for end, _ in ends for step in self._triggers(end)}
        for node in sorted(self._involved):
            own = [step for step in past if step.node == node]
            ends += [(step, 4.0) for step in [step for step in own if self._has(step, *_ROLES)][-1:]]
            if self._at_violation:
                ends += [(step, 2.5) for step in [step for step in own if self._received[step]][-1:]]
        writes = [step for step in reversed(past) if self._has(step, Write)]
        weights: defaultdict[Step, float] = defaultdict(float)
        for end, weight in ends:
            for distance, step in enumerate(islice(self._triggers(end), CANDIDATES)):
                weights[step] = max(weights[step], weight * 0.75**distance)
                # What a step does depends on the state of its node, whose newest part is the last write.
                for write in islice((s for s in writes if s.index < step.index and s.node == step.node), 1):
                    weights[write] = max(weights[write], weight * 0.75**distance / 2)
        # A restarted process begins with the last record of each class that its predecessor saved.
        for node in sorted(self._involved | {step.node for step in self._spine}):
            before = [s for s in writes if s.node == node and s.index < max(self._starts[node], default=0)]
            saved = [(type(e.record), s) for s in before for e in self._effects[s] if type(e) is Write]
            for step in dict(reversed(saved)).values():
                weights[step] = max(weights[step], 3.5)
                self._spine.add(step)
        return weights

    def rank(self) -> Iterator[Step]:
        """Yield the steps of the causal past that are not folded, the most telling first.

        A step scores for being a direct cause, for being recent, and for a trigger or effect that is rare in
        this run and that no step before it in the ranking has. The weights were chosen on known bugs.
        """
        past = self._happened_before()
        features = {step: self._features(step) for step in past}
        counts = Counter(feature for step in past for feature in features[step])
        groups: defaultdict[Hashable, list[Step]] = defaultdict(list)
        for step in past:
            groups[step.node, features[step]].append(step)
        self._similar = {step: count for group in groups.values() for count, step in enumerate(group)}
        self._unique = {group[0] for group in groups.values() if len(group) == 1}
        direct = self._direct_causes(past) if past else {}
        kept = sorted({*direct, *(group[-1] for group in groups.values())}, key=attrgetter("index"))
        leads = [step.index for step in past if self._has(step, records.Led)]
        scores = {
            step: direct.get(step, 0)
            + 1.5 * ((1 + place) / len(kept)) ** 2 * self._at_violation
            + 2 * self._has(step, *_ROLES, records.AnomalyDetected, records.ProcessRaised, records.Logged)
            + 0.5 * self._has(step, Write)
            + 1 * (step.node in self._involved)
            - 2 * (len(leads) > 1 and step.index < leads[0])  # everything is rare while a cluster starts
            - 3 * (step.node not in self._members and step.node not in self._involved)  # a client
            for place, step in enumerate(kept)
        }
        covered: set[Hashable] = set()

        def score(step: Step) -> float:
            rarity: float = max((counts[each] ** -0.5 for each in features[step] - covered), default=0)
            return scores[step] + (7 if self._remarks[step] else 3.5) * rarity

        while scores and score(best := max(scores, key=score)) >= MIN_SCORE:
            yield best
            covered |= features[best]
            del scores[best]

    # Wording ------------------------------------------------------------------------------------

    def link(self, step: Step, text: str) -> Link:
        """Return the line of a step that began with `text`."""
        return Link(
            step.at_ns,
            step.node,
            text,
            narration.describe_effects(step, self._received[step], self._effects[step], self._lost),
        )

    def candidate(self, step: Step) -> _Candidate:
        """Return a step of a process with its wording."""
        remark, similar = self._remarks[step], self._similar.get(step, 0)
        text = narration.describe_trigger(step, self._received[step]) + f", {remark}" * bool(remark)
        text += f" ({similar} similar steps before)" * (similar > 1)
        # A retry makes up for a dropped message, so a replay would wrongly clear these changes of state.
        is_unique = step in self._unique and step.node in self._involved
        stays = is_unique or step in self._spine or self._has(step, *_ROLES)
        delivery = step.delivery if self._received[step] and (remark or not stays) else 0
        is_optional = step.kind == "timer" and step is not self._steps[-1]
        notes = {effect.kind for effect in self._effects[step] if type(effect) is Note}
        is_opaque = not self._has(step, Write, *_ROLES) and notes <= {*narration.SILENT_NOTES}
        return _Candidate(
            step.index, self.link(step, text), delivery, bool(remark), stays, is_opaque, is_optional
        )
