"""The kinds of event that a run reports to its listeners. Any other name is an error."""

from difflib import get_close_matches

from protocols.api import NOTES

KINDS: dict[str, tuple[str, ...]] = {
    **NOTES,  # reported by the process when it happens, so before the next event of that node
    # Leadership.
    "leading": (),  # a contender is about to lead
    "led": ("term",),  # it now considers itself leader
    "served": ("term",),  # it is ready to serve clients
    "released": (),  # it is about to give up its lock on purpose
    "followed": ("reason",),  # it no longer considers itself leader
    "service_led": ("term",),  # the same for the servers of a coordination service, in their own terms
    "service_followed": ("reason",),
    # Processes, their messages and their disks.
    "started": ("incarnation",),
    "crashed": (),  # the process ended, for any reason
    "paused": (),
    "resumed": (),
    "saturated": ("since_ns", "arrivals"),  # its processor cannot keep up
    "narrated": ("sentence", "values"),
    "received": ("message",),
    "saving": ("record",),  # handed to the disk
    "saved": ("count",),  # that many records became durable; in a step file, the value is the record
    "wiped": (),
    "state_lost": (),  # see `StateLost`; the first argument is empty
    "process_raised": ("exception", "place", "fatal"),  # a hosted program did not catch an exception
    "request_sent": ("request",),  # by a hosted program
    # Clients and stores.
    "command_began": ("command",),
    "command_succeeded": ("command", "began_ns", "result", "server", "term"),
    "answered_client": ("term", "newest"),  # newest: the highest term to have replied before the request
    "answered_leader": ("node", "term"),  # a leader's read; the first argument is the resource
    "store_requested": ("number", "due_in_ns", "patience_ns"),  # the last two are optional
    "store_requested_once": ("number",),
    "store_confirmed": ("number",),
    "store_write": ("node", "term", "accepted", "fenced"),  # a write; the first argument is the resource
    "write_confirmed": ("term",),
    "run_ending": (),  # the first argument is empty
    # Only invariants receive this, from their `History`: committed by a leader, or before any other node.
    "decided": ("index", "entry"),
    # Only step files report these.
    "sent": ("message",),
    "fired": ("timer",),
    "requested": ("request",),
    "replied": ("reply",),
    "save_pending": ("record",),
    "save_completed": ("record",),
    "save_lost": ("record",),
    "exited": ("reason",),
    "violated": (),  # the first argument is empty
}
"""The kinds of event and the names of their values. A listener is called as `listener(node, *values)`."""


def check_kind(kind: str, place: str = "") -> None:
    """Raise ValueError unless events of this kind exist, because a listener would wait for them in vain.

    >>> check_kind("lead")
    Traceback (most recent call last):
    ValueError: unknown kind of event 'lead'; did you mean 'led'? sim/kinds.py lists them all.
    """
    if kind not in KINDS:
        hint = "".join(f"; did you mean '{name}'?" for name in get_close_matches(kind, KINDS, n=1)) or "."
        raise ValueError(f"{place}unknown kind of event '{kind}'{hint} sim/kinds.py lists them all.")
