"""The `faults:` of a scenario: each kind of fault is one class.

To add one, write its class in the file where it belongs. A new file belongs into `FAULTS`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Annotated, Any

from pydantic import GetCoreSchemaHandler, GetJsonSchemaHandler
from pydantic_core import CoreSchema, core_schema

from protocols.api import Group
from protocols.registry import imported
from sim.faults import admin, disk_and_clock, network, process
from sim.faults.base import BESIDE, TIMINGS
from sim.faults.base import Fault as Fault
from sim.schema.base import SHARED, Context, mistake, mistakes, nearest
from sim.schema.quantities import DURATION_MAX_NS, found, written_duration
from sim.schema.selectors import EACH, words_of

FAULTS: dict[str, type[Fault]] = {
    kind.name: kind
    for module in (process, admin, network, disk_and_clock)
    for kind in vars(module).values()
    if isinstance(kind, type) and issubclass(kind, Fault) and kind is not Fault
}
"""Every kind of fault, by its key."""

NAME = "name"
"""The key that names a fault of the user's own: `name: my_faults:RollingRestart`."""

OCCURRENCES_MAX = 1_000_000
"""How often the faults of one run may be scheduled in all. Each occurrence leaves records in the trace."""

Mistake = tuple[tuple[str, ...], str]


class _Entry:
    """Metadata of an annotation: one entry of `faults:`."""

    def __get_pydantic_core_schema__(self, source: Any, handler: GetCoreSchemaHandler) -> CoreSchema:
        """Return a schema that reads it. So a kind of fault is built when the first one of it is read."""
        return core_schema.with_info_plain_validator_function(lambda value, info: _read(value, info.context))

    def __get_pydantic_json_schema__(
        self, schema: CoreSchema, handler: GetJsonSchemaHandler
    ) -> dict[str, Any]:
        """Return one alternative for each kind, and an open one for those of users."""
        kinds: list[dict[str, Any]] = []
        for kind in FAULTS.values():
            kind.model_rebuild()
            content = handler.resolve_ref_schema(handler(kind.__pydantic_core_schema__))
            kinds.append({SHARED: [kind.__name__, content]})
        text = "a fault of your own, as module:Class; its keys stand beside it"
        named = {"type": "string", "pattern": ":", "description": text}
        return {"oneOf": [*kinds, {"type": "object", "properties": {NAME: named}, "required": [NAME]}]}


FaultField = Annotated[Fault, _Entry()]


def fault_type(entry: Mapping[str, Any]) -> type[Fault]:
    """Return the class of an entry of `faults:`.

    The entry must come from a validated scenario: a user-defined class is imported without a trust check.
    """
    return _imported(entry[NAME]) if NAME in entry else next(FAULTS[key] for key in entry if key in FAULTS)


def _imported(target: str) -> type[Fault]:
    kind: type[Fault] = imported(target, "a Fault", lambda it: isinstance(it, type) and issubclass(it, Fault))
    return kind


def _read(value: Any, context: Context) -> Fault:
    if not isinstance(value, Mapping):
        raise mistake(f"found {found(value)}, expected a mapping such as {{at: 10s, crash: leader}}")
    actions = [key for key in value if key in FAULTS or key == NAME]
    wrong = _wrong_timing(value)
    if len(actions) != 1:
        raise mistakes([((), _not_one("action", actions, FAULTS, value)), *wrong])
    kind = _named(value[NAME], context) if actions == [NAME] else FAULTS[actions[0]]
    if "for" in value and kind.no_length():
        wrong.append((("for",), f"found a length of {kind.name}, {kind.no_length()}"))
    if wrong:
        raise mistakes(wrong)
    fault = kind.model_validate({key: value[key] for key in value if key != NAME}, context=context)
    wrong = _too_late(fault, context)
    if fault.when is None and any("that node" in words_of(selector) for selector in fault.selectors):
        wrong.append(((actions[0],), "'that node' needs `when:`, whose event has a node"))
    each = next((word for selector in fault.selectors for word in words_of(selector) if word in EACH), "")
    if each and not (fault.rate or fault.seen):
        wrong.append(((actions[0],), f"'{each}' needs `rate` or `seen`: how often it happens to each"))
    if wrong:
        raise mistakes(wrong)
    return fault


def _named(target: Any, context: Context) -> type[Fault]:
    """Return the class of a fault of the user's own."""
    if not isinstance(target, str) or ":" not in target:
        text = f"found {found(target)}, expected the class of a fault, such as my_faults:RollingRestart"
        raise mistakes([((NAME,), text)])
    try:
        context.trust.check_module(target)
    except ValueError as error:
        raise mistakes([((NAME,), str(error))]) from None
    try:
        kind = _imported(target)
    except (LookupError, ImportError) as error:
        raise mistakes([((NAME,), f"unknown fault '{target}': {error.args[0]}")]) from None
    common = {name: info for name, info in Fault.model_fields.items() if name != "for_"}
    taken = [name for name in common if kind.model_fields[name].description != common[name].description]
    if taken:
        text = f"{target} redefines {', '.join(taken)}, which every fault has; choose another name"
        raise mistakes([((NAME,), text)])
    return kind


def _wrong_timing(value: Mapping[str, Any]) -> list[Mistake]:
    """Refuse anything but one timing with what goes with it."""
    timings = [key for key in value if key in TIMINGS]
    if len(timings) != 1:
        return [((), _not_one("timing", timings, TIMINGS, value))]
    return [
        ((key,), f"found '{key}' with '{timings[0]}'; it goes with {' or '.join(partners)}")
        for key, partners in BESIDE.items()
        if key in value and timings[0] not in partners
    ]


def _not_one(what: str, given: list[str], known: Iterable[str], value: Mapping[str, Any]) -> str:
    if given:
        return f"found {' and '.join(given)}, expected exactly one {what}"
    hints = (nearest(key, known) for key in value)
    near = next((hint for hint in hints if hint.startswith("; did")), "")
    return f"found no {what}, expected one of {', '.join(known)}{near}"


def _too_late(fault: Fault, context: Context) -> list[Mistake]:
    """Return what is wrong with a fault that would never happen."""
    limit, name = context.duration_ns or DURATION_MAX_NS, "the end of the run"
    if context.heal_at_ns is not None and context.heal_at_ns < limit:
        limit, name = context.heal_at_ns, "liveness.heal_at, when all faults end"
    key, start = fault.first_time
    wrong: list[Mistake] = []
    if start >= limit:
        written = f"found {written_duration(start)}, expected a time before {written_duration(limit)}"
        wrong.append(((key,), f"{written}, {name}"))
    if fault.until is not None and fault.until <= start:
        text = f"found a time that is not after the first one, {written_duration(start)}"
        wrong.append((("until",), text))
    return wrong


def check_occurrences(faults: tuple[Fault, ...], context: Context) -> None:
    """Refuse faults that together occur more than `OCCURRENCES_MAX` times.

    Raises:
        ValidationError: with the place of the most frequent one.
    """
    if context.names is None or context.duration_ns is None:
        return
    group = Group(**context.names.roles)
    counts = [fault.occurrences(group, context.duration_ns) for fault in faults]
    if sum(counts) > OCCURRENCES_MAX:
        index = counts.index(max(counts))
        key = next(key for key in TIMINGS if getattr(faults[index], key) is not None)
        text = (
            f"found {sum(counts):,} faults in the run of {written_duration(context.duration_ns)}, "
            f"more than the limit of {OCCURRENCES_MAX:,}; let them happen less often"
        )
        raise mistakes([((index, key), text)])
