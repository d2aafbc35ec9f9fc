"""The messages, timers and saves behind the steps of a chain.

A trace does not say which of several events of one instant made a node act. A raw step therefore states only
that something arrived, fired or was saved, and never that it was the cause.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from statistics import median_low
from typing import Any

from leadersim._explain.step import ChainStep, chain_step
from leadersim._explain.traffic import Traffic, between
from protocols.api import MS, SECOND
from sim.kernel.kernel import LONG_AGO_NS
from sim.trace.records import FsyncCompleted, Message, SaveStarted, TimerFired

MAX_HOPS = 6
"""For how many messages and fsyncs an event is traced back."""
MAX_LATE = 3
"""How many late messages are shown."""
LATE_FACTOR = 4
LATE_MIN_NS = 10 * MS
"""A message is late if it takes that many times the median delay of the run, and at least that long."""
MAX_CONTENT = 100
"""The number of characters to which the fields of a message or record are cut."""


def leading_to(traffic: Traffic, node: str, at_ns: int) -> Iterator[ChainStep]:
    """Yield what a node handled at one instant, what the sender handled before, and so on, back in time."""
    for _ in range(MAX_HOPS):
        local = traffic.local_at(node, at_ns)
        yield from (_saved(record) for record in reversed(local) if isinstance(record, SaveStarted))
        timers = [each.name for each in local if isinstance(each, TimerFired)]
        for timer in timers:
            sentence = 'the timer "{timer}" of {node} fired'
            yield chain_step(at_ns, "chain-raw-timer", sentence, node=node, timer=timer)
        received = traffic.received_at(node, at_ns)
        yield from map(_received, reversed(received))
        if received:
            node = received[-1].source
            at_ns = received[-1].sent_at_ns
            continue
        # A message that follows a save leaves only when the fsync completes.
        only_synced = bool(local) and all(isinstance(each, FsyncCompleted) for each in local)
        save = traffic.last_save(node, at_ns) if only_synced else None
        if save is None:
            return
        at_ns = save.at_ns


def late_messages(traffic: Traffic, among: Collection[str], until_ns: int) -> Iterator[ChainStep]:
    """Yield the last messages between these nodes that took unusually long, and what each had saved."""
    messages = [
        each
        for each in between(traffic.delivered, LONG_AGO_NS, until_ns)
        if each.source in among and each.target in among and each.source != each.target
    ]
    if not messages:
        return
    late_ns = max(LATE_FACTOR * median_low(map(_delay_ns, messages)), LATE_MIN_NS)
    # Retransmissions repeat a message, and only its first arrival counts.
    late: dict[tuple[str, str, str, str], Message] = {}
    for each in messages:
        if _delay_ns(each) > late_ns:
            late.setdefault((each.source, each.target, each.type, _content(each.fields)), each)
    for message in list(late.values())[-MAX_LATE:]:
        yield _received(message)
        local = traffic.local_at(message.target, message.at_ns)
        yield from (_saved(record) for record in local if isinstance(record, SaveStarted))


def _delay_ns(message: Message) -> int:
    return message.at_ns - message.sent_at_ns


def _received(message: Message) -> ChainStep:
    return chain_step(
        message.at_ns,
        "chain-raw-message",
        '{node} received "{label}" from {source} after {delay:seconds}: {type}({content})',
        node=message.target,
        source=message.source,
        label=message.label,
        delay=_delay_ns(message) / SECOND,
        type=message.type,
        content=_content(message.fields),
    )


def _saved(record: SaveStarted) -> ChainStep:
    fields = {"node": record.node, "type": record.type, "content": _content(record.fields)}
    return chain_step(record.at_ns, "chain-raw-save", "{node} saved {type}({content})", **fields)


def _content(fields: Mapping[str, Any]) -> str:
    # The address in the `repr` of a user's object would differ from run to run.
    text = re.sub(" at 0x[0-9a-f]+", "", ", ".join(f"{name}={value!r}" for name, value in fields.items()))
    return text if len(text) <= MAX_CONTENT else f"{text[: MAX_CONTENT - 3]}..."
