"""Who led whom, as lanes over time: what the page, reports, notebooks and terminals draw of a run.

The same everywhere: colour is whose leadership it is, pattern is the condition of a node, red is damage.

    parts(records) -> list[Part]       what each node was, from one moment to the next
    drawing(metrics) -> dict           everything that `<leader-lanes>` shows, as plain data
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Literal

from analysis.measures.metrics import ANOMALIES, Metrics
from analysis.measures.split_brain import Leadership, leaderships
from analysis.measures.state_history import bands, end_ns, nodes_of, started, stays
from sim.trace.records import (
    Campaigned,
    Crashed,
    Damaged,
    EffectJudged,
    LeaderKnown,
    LinksCut,
    Record,
    Served,
    Violated,
)

Role = Literal["leads", "follows", "campaigns", "serves", "none"]
Condition = Literal["", "cut off", "paused", "crashed", "not started"]
NOBODY = -1


@dataclass(frozen=True, slots=True)
class Part:
    """What a node was in [from, to).

    role: "serves" is a member of a lock service that leads the others; "none" has no process.
    reign: the leadership that it belongs to, by its place in `reigns`; `NOBODY` if it knows no leader.
    """

    node: str
    role: Role
    condition: Condition
    reign: int
    from_ns: int
    to_ns: int


def reigns(led: Sequence[Leadership]) -> dict[tuple[str, int], int]:
    """Return the place of each (node, term) that led, in order of time: what has a colour of its own."""
    return {one: place for place, one in enumerate(dict.fromkeys((one.node, one.term) for one in led))}


def parts(records: Sequence[Record], led: Sequence[Leadership] | None = None) -> list[Part]:
    """Return the lanes of all contenders and servers, node by node, each in order of time.

    A follower belongs to the leader that it last heard of. A campaign or a crash makes it forget.
    """
    places = reigns(leaderships(records) if led is None else led)
    heard: dict[str, list[tuple[int, int]]] = {}
    for record in records:
        if type(record) is LeaderKnown:
            place = places.get((record.leader, record.term), NOBODY)
            heard.setdefault(record.node, []).append((record.at_ns, place))
        elif type(record) in (Campaigned, Crashed):
            heard.setdefault(record.node, []).append((record.at_ns, NOBODY))
    found: list[Part] = []
    for stay in stays(records):
        role, condition = _ROLES[stay.state]
        if role == "follows" and stay.term:  # a paused node that led goes on thinking so
            role = "leads"
        reign = places.get((stay.node, stay.term), NOBODY)
        if role == "leads" and reign == NOBODY:
            role = "serves"
        known = heard.get(stay.node, []) if role == "follows" else []
        found += _split(Part(stay.node, role, condition, reign, stay.from_ns, stay.to_ns), known)
    return found


_ROLES: dict[str, tuple[Role, Condition]] = {
    # What `analysis.measures.state_history.STATES` calls it: a role and a condition.
    "crashed": ("none", "crashed"),
    "not started": ("none", "not started"),
    "paused": ("follows", "paused"),
    "cut off": ("follows", "cut off"),
    "leader, cut off": ("leads", "cut off"),
    "leader": ("leads", ""),
    "service leader": ("serves", ""),
    "candidate": ("campaigns", ""),
    "follower": ("follows", ""),
}


def _split(part: Part, heard: Sequence[tuple[int, int]]) -> Iterator[Part]:
    """Yield the part, or pieces of it where it changed sides."""
    since, reign = part.from_ns, part.reign
    for at_ns, now in heard:
        if at_ns >= part.to_ns:
            break
        if at_ns > since and now != reign:
            yield Part(part.node, part.role, part.condition, reign, since, at_ns)
            since = at_ns
        reign = now
    yield Part(part.node, part.role, part.condition, reign, since, part.to_ns)


# Faults ------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Strike:
    """One application of a fault: its number in the scenario, what it made of which nodes, and when."""

    number: int
    what: str
    nodes: tuple[str, ...]
    from_ns: int
    to_ns: int


def strikes(records: Sequence[Record]) -> list[Strike]:
    """Return every application of a fault by its start. A cut strikes the nodes that lost the most links."""
    lost: dict[int, Counter[str]] = {}
    for record in records:
        if type(record) is LinksCut:
            lost.setdefault(record.at_ns, Counter()).update(node for link in record.links for node in link)
    found = []
    for band in bands(records):
        nodes = band.targets
        what = band.past.removeprefix("was ").removeprefix("had a ")
        if band.category == "partition" and band.from_ns in lost:
            links = lost[band.from_ns]
            nodes = nodes or tuple(links)  # a ring names nobody
            nodes = tuple(node for node in nodes if links[node] == max(links[each] for each in nodes))
        found.append(Strike(band.number, what, nodes, band.from_ns, band.to_ns))
    return found


# All of it, as data ------------------------------------------------------------------------------


def drawing(metrics: Metrics) -> dict[str, Any]:
    """Return what `<leader-lanes>` draws. Times are µs, nodes and reigns places in their lists."""
    facts = metrics.facts
    records = facts.run.records
    begun, led = started(records), facts.leaderships
    nodes, places = nodes_of(records), reigns(led)
    lane = {node: place for place, node in enumerate(nodes)}
    judged = [record for record in records if type(record) is EffectJudged and record.node in lane]
    return {
        "end": _us(end_ns(records)),
        "digest": facts.run.digest,
        "nodes": nodes,
        "contenders": len(begun.contenders),
        "resources": list(begun.resources),
        "reigns": [
            [lane[node], *_span([one for one in led if (one.node, one.term) == (node, term)])]
            for node, term in places
        ],
        "parts": [
            [lane[part.node], part.role, part.condition, part.reign, *_times(part)]
            for part in parts(records, led)
        ],
        "owners": [
            [places[record.node, record.term], _us(record.at_ns)]
            for record in records
            if type(record) is Served and (record.node, record.term) in places
        ],
        "faults": [
            [one.number, one.what, [lane[n] for n in one.nodes if n in lane], *_times(one)]
            for one in strikes(records)
        ],
        "losses": [_times(loss) for loss in facts.failovers],
        "two_leaders": [[_us(since), _us(to)] for since, to in facts.timeline.split_brain],
        "stale": [[lane[r.node], _us(r.at_ns)] for r in judged if r.accepted and r.term < r.highest],
        "refused": [[lane[r.node], _us(r.at_ns)] for r in judged if not r.accepted],
        "harms": [[_us(at_ns), text] for at_ns, text in _harms(records)],
        "moments": [
            [len(nodes) if title == STALE else lane[node], *map(_us, times), title, places[node, term]]
            for node, term, times, title in _moments(records, led)
        ],
    }  # fmt: skip


def _us(at_ns: int) -> int:
    return at_ns // 1000


def _times(one: Any) -> tuple[int, int]:
    return _us(one.from_ns), _us(one.to_ns)


def _span(led: Sequence[Leadership]) -> tuple[int, int]:
    return _us(led[0].from_ns), _us(led[-1].to_ns)


_SHOWN = ("convergence", "stale_write", "exclusive_leadership")
"""The properties whose breach the lanes show: no leader, stale writes, two leaders."""


def _harms(records: Sequence[Record]) -> Iterator[tuple[int, str]]:
    """Yield what the lanes do not show of the damage, each kind where it first happened."""
    seen = set()
    for record in records:
        if type(record) is Violated and record.property not in _SHOWN:
            name = record.property
        elif type(record) is Damaged and record.harm in ANOMALIES and record.harm != "stale_writes":
            name = record.harm
        else:
            continue
        if name not in seen:
            seen.add(name)
            yield record.at_ns, name.replace("_", " ")


# What is worth a closer look ---------------------------------------------------------------------

NEAR_NS = 25_000_000
"""So much is shown before and after a moment that has no length of its own."""
FAR_NS = 400_000_000
STALE = "The first stale write"


def _moments(
    records: Sequence[Record], led: Sequence[Leadership]
) -> Iterator[tuple[str, int, tuple[int, int, int], str]]:
    """Yield (node, term, (at, from, to), title) for each election, and for the first stale write.

    An election is shown from the first campaign in its term until the leader has served.
    """
    begun: dict[tuple[str, int], int] = {}
    served: dict[tuple[str, int], int] = {}
    for record in records:
        if type(record) is Campaigned:
            begun.setdefault((record.node, record.term), record.at_ns)
        elif type(record) is Served:
            served.setdefault((record.node, record.term), record.at_ns)
    for node, term in reigns(led):
        at_ns = next(one.from_ns for one in led if (one.node, one.term) == (node, term))
        from_ns = max(begun.get((node, term), at_ns - NEAR_NS), at_ns - FAR_NS)
        to_ns = min(served.get((node, term), at_ns + NEAR_NS), at_ns + FAR_NS)
        air = max(2_000_000, (to_ns - from_ns) // 8)
        yield node, term, (at_ns, max(0, from_ns - air), to_ns + air), f"How {node} was elected"
    stale = next((r for r in records if type(r) is EffectJudged and r.accepted and r.term < r.highest), None)
    if stale is not None and (stale.node, stale.term) in reigns(led):
        since, to = max(0, stale.at_ns - NEAR_NS // 2), stale.at_ns + NEAR_NS // 3
        yield stale.node, stale.term, (stale.at_ns, since, to), STALE
