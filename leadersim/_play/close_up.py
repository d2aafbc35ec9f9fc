"""What the page shows when an election is magnified: messages, terms and running timers."""

from typing import Any

from analysis.render.lanes.animation import countdowns, merge_records, terms
from analysis.render.lanes.messages import messages
from analysis.results.result import Result
from sim.trace.records import get_start


def close_up(result: Result, from_us: int, to_us: int) -> dict[str, Any]:
    """Return the `messages`, `terms` and `timers` between two times, as `CloseUp` in page/src/drawing.ts.

    The window starts earlier, at `from`, if that brings the timeout that began the election into view. With
    a pre-vote, that timeout precedes the candidacy.
    """
    assert result.excerpt is not None
    start = get_start(result.records)
    width_us = to_us - from_us
    earliest_us = max(0, from_us - 2 * width_us)
    details = result.excerpt((earliest_us * 1000, to_us * 1000))
    trace = merge_records(result.records, details, to_us)
    fired = [until for _, _, _, _, until, _, has_fired in countdowns(trace, earliest_us, to_us) if has_fired]
    if fired and max(fired) < from_us:
        from_us = max(earliest_us, max(fired) - width_us // 8)
    shown = [record for record in details if record.at_ns >= from_us * 1000]
    return {
        "from": from_us,
        "messages": messages(shown, {*start.contenders, *start.servers, *start.resources}),
        "terms": terms(trace, from_us),
        "timers": [each for each in countdowns(trace, from_us, to_us) if not each[2]],
    }
