"""The line with which a search passes: what held, what was tried, and what was left out."""

from __future__ import annotations

from collections.abc import Iterator, Set

from analysis.formatting import format_duration
from leadersim._fuzz.evidence import RECOVERY, Evidence
from leadersim._fuzz.search import WORK, FuzzStats, FuzzTarget
from leadersim._fuzz.service_results import Coverage
from protocols.api import SECOND, Assumptions, ProtocolSpec
from sim.monitors.assumptions import PPB_PER_PPM, ratio, strictest_assumptions
from sim.trace.wording import join_words

_FAULTS = {
    "crash": "crashes",
    "partition": "partitions",
    "degrade": "bad links",
    "pause": "pauses",
    "disk": "disk faults",
    "clock": "clock faults",
}
_TOLERATED = {"reset": "resets", "partition": "partitions", "pause": "pauses", "restart": "server restarts"}
_TERMS_HOLD = {"synced": "", "unsynced": " unless a machine loses power", "none": " unless a copy restarts"}


def describe_pass(target: FuzzTarget, stats: FuzzStats, coverage: Coverage | None) -> str:
    """Return the evidence of a search without a counterexample. `coverage` is that of a service."""
    spec = target.spec
    evidence = stats.evidence
    checked = stats.checked - set(target.ignore)
    assumed = [] if coverage else list(_list_limits(strictest_assumptions(spec, spec.parameters())))
    if not evidence.has_lost_state:
        assumed.append("no wiped disk")
    slowest = []
    if evidence.slowest_recovery_ns and checked & RECOVERY:
        slowest.append(f"{format_duration(evidence.slowest_recovery_ns)} with the default settings")
    parts = {
        "Held": list(_list_guarantees(spec, checked, coverage)),
        "Slowest recovery": slowest,
        "Tried": _list_tried(evidence),
        "Assumed with the default settings" if callable(spec.assumptions) else "Assumed": assumed,
        "Allowed": _list_allowed(evidence, checked, coverage),
        "Ignored": target.ignore,
        "Not varied": target.keep,
    }
    size = f"No counterexample in {stats}"
    if stats.work < WORK:
        size += f", only {max(1, 100 * stats.work // WORK)}% of the default search"
    sentences = [f"{size}."]
    for name, items in parts.items():
        if items:
            sentences.append(f"{name}: {', '.join(items)}.")
    return " ".join(sentences)


def _list_tried(evidence: Evidence) -> list[str]:
    tried = [words for category, words in _FAULTS.items() if category in evidence.faults]
    if evidence.has_lost_state:
        tried.append("lost state")
    if evidence.longest_outage_ns:
        tried.append(f"an outage of {_format_outage(evidence.longest_outage_ns)}")
    tried.append(f"one leader for {format_duration(evidence.longest_leadership_ns)}")
    return tried


def _list_allowed(evidence: Evidence, checked: Set[str], coverage: Coverage | None) -> list[str]:
    """Return when two leaders would not have failed the search, since a reader may assume that they would."""
    if "exclusive_leadership" not in checked:
        return ["two leaders at once, which happened" if evidence.has_overlap else "two leaders at once"]
    if coverage and any(violated == "exclusive_leadership" for violated, _ in coverage.unguaranteed):
        return ["two leaders at once under other faults, which happened"]
    return []


def _format_outage(outage_ns: int) -> str:
    hours = outage_ns / (3600 * SECOND)
    return format_duration(outage_ns) if hours < 2 else f"{hours:.0f} hours"


def _list_guarantees(spec: ProtocolSpec, checked: Set[str], coverage: Coverage | None) -> Iterator[str]:
    """Yield the main guarantees that were checked, each with its condition."""
    if "election_safety" in checked and spec.ordered_terms:  # random values never repeat anyway
        if coverage is None:
            yield "one leader per term"
        elif coverage.peers and coverage.has_terms:
            yield f"one leader per term{_TERMS_HOLD[coverage.peers.storage]}"
    if "exclusive_leadership" in checked:
        if coverage is not None:
            faults = join_words(["crashes of a copy", *(_TOLERATED[kind] for kind in coverage.tolerated)])
            yield f"one leader at a time (only under {faults})"
        elif "exclusive_leadership" in spec.guarantees_for(spec.parameters()):
            yield "one leader at a time"
        else:
            yield "one leader at a time (but not with the default settings)"
    if "committed_immutable" in checked:
        yield "no lost commit"
    if checked & RECOVERY:
        yield "recovery"


def _list_limits(assumed: Assumptions) -> Iterator[str]:
    """Yield the limits of a fault model, such as "no pauses" and "clock drift up to 0.1%"."""
    for name, limit, write in (
        ("pauses", assumed.pause_ns, format_duration),
        ("delays", assumed.delay_ns, format_duration),
        ("clock drift", assumed.clock_rate_ppm, lambda ppm: ratio(ppm * PPB_PER_PPM)),
        ("clock errors", assumed.clock_error_ns, format_duration),
        ("crashes", assumed.down_at_once, "{} at a time".format),
    ):
        if limit is not None:
            yield f"{name} up to {write(limit)}" if limit else f"no {name}"
