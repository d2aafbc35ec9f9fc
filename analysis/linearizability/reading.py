"""Where histories come from: files with one JSON object a line, and simulated runs."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final

import sim.trace.records
from analysis.linearizability.history import (
    KNOSSOS,
    MODELS,
    PORCUPINE,
    STATUSES,
    Conventions,
    History,
    HistoryError,
    Model,
    Operation,
    Status,
    model_named,
)
from sim.trace.records import Record

_MISSING: Final = object()


@dataclass(frozen=True, slots=True)
class Line:
    """A history, and its line in the file, from 1."""

    number: int
    history: History


def read_histories(
    lines: Iterable[str], name: str, model: str | None = None, conventions: Conventions = PORCUPINE
) -> list[Line]:
    """Return the histories of a file; empty lines are skipped.

    A line is `{id, model, init, linearizable, ops}`, an operation `{proc, f, arg, ret, status, call, end}`
    and perhaps `key`; other keys are ignored. `call` and `end` are whole numbers, `end` is null for an
    operation that never returned; `status` is one of "ok", "pending", "unknown" and "fail". `model` replaces
    that of the lines, `name` stands for the file in messages. Every operation is tried under `conventions`,
    so that the histories can be checked without an error.

    Raises:
        HistoryError: `name:line: path: what was found, what was expected`.
    """
    found = []
    for number, text in enumerate(lines, start=1):
        if not text.strip():
            continue
        try:
            found.append(Line(number, _history(_parse(text), f"line {number}", model, conventions)))
        except HistoryError as error:
            raise HistoryError(f"{name}:{number}: {error}") from None
    return found


def _parse(text: str) -> Any:
    try:
        return json.loads(text)
    except (ValueError, RecursionError) as error:
        raise HistoryError(f"not JSON: {error}") from None


def _history(value: Any, default_id: str, model: str | None, conventions: Conventions) -> History:
    _check_object(value)
    name = model or _take(value, "model", str)
    if (
        model is None and name not in MODELS
    ):  # `check` says so; the other histories of the file can be checked
        return History(str(value.get("id", default_id)), name, ())
    chosen = model_named(name)
    chosen.start(value.get("init"), conventions)
    operations = _take(value, "ops", list)
    return History(
        id=str(value.get("id", default_id)),
        model=name,
        operations=tuple(_operation(each, i, chosen, conventions) for i, each in enumerate(operations)),
        initial=value.get("init"),
        linearizable=_take(value, "linearizable", bool | None, None),
    )


def _operation(value: Any, index: int, model: Model, conventions: Conventions) -> Operation:
    try:
        _check_object(value)
        status = value.get("status")
        if status not in STATUSES:
            raise HistoryError(f"status: found {status!r}, expected one of {', '.join(STATUSES)}")
        operation = Operation(
            process=_take(value, "proc", int | str),
            f=_take(value, "f", str),
            argument=value.get("arg"),
            result=value.get("ret"),
            status=status,
            call=_take(value, "call", int),
            end=_take(value, "end", int | None, None),
            key=_take(value, "key", int | str | None, None),
        )
        model.effect(operation, conventions)
    except HistoryError as error:
        raise HistoryError(f"ops.{index}: {error}") from None
    return operation


_KINDS = {int: "a whole number", str: "a string", list: "a list", bool: "true or false", type(None): "null"}


def _check_object(value: Any) -> None:
    if not isinstance(value, dict):
        found = "a number" if type(value) in (int, float) else _KINDS[type(value)]
        raise HistoryError(f"found {found}, expected an object")


def _take(value: Mapping[str, Any], key: str, kind: Any, default: Any = _MISSING) -> Any:
    found = value.get(key, default)
    if found is _MISSING:
        raise HistoryError(f"{key}: missing")
    # For Python true is a number; here it is not one.
    if not isinstance(found, kind) or (isinstance(found, bool) and kind not in (bool, bool | None)):
        expected = " or ".join(_KINDS[each] for each in getattr(kind, "__args__", (kind,)))
        raise HistoryError(f"{key}: found {found!r}, expected {expected}")
    return found


# Conventions -------------------------------------------------------------------------------------


def recognised(histories: Iterable[History]) -> Conventions:
    """Return the conventions that histories seem to have.

    Where operations have the status "fail", as in Jepsen's logs, those are knossos's. Else a compare-and-set
    that did not succeed is a completed one which returned false, as porcupine has it.
    """
    failed = any(each.status == "fail" for history in histories for each in history.operations)
    return KNOSSOS if failed else PORCUPINE


def another_reading(history: History, conventions: Conventions) -> str:
    """Return the name of the other conventions if they read some operation in another way, else ""."""
    model = model_named(history.model)
    other = "porcupine" if conventions == KNOSSOS else "knossos"
    differ = any(
        model.effect(each, conventions) != model.effect(each, _PRESETS[other]) for each in history.operations
    )
    return other if differ else ""


_PRESETS: Final = {"porcupine": PORCUPINE, "knossos": KNOSSOS}
_CHOICES: Final = {
    "failed": ("observed", "dropped"),
    "nil-reads": ("absence", "legal"),
    "unknown": ("open", "interval"),
}


def conventions_from(text: str) -> Conventions:
    """Return the conventions: `porcupine`, `knossos`, `failed=dropped,nil-reads=legal`, in order.

    `initial=VALUE`, the value in JSON, comes last, since it may have commas.

    Raises:
        HistoryError: there is no such convention.
    """
    head, has_initial, initial = text.partition("initial=")
    chosen = PORCUPINE
    for part in filter(None, (each.strip() for each in head.split(","))):
        chosen = _PRESETS[part] if part in _PRESETS else replace(chosen, **_choice(part))
    if not has_initial:
        return chosen
    try:
        return replace(chosen, initial=json.loads(initial))
    except ValueError:
        raise HistoryError(f"conventions: initial: found {initial!r}, expected JSON") from None


def _choice(part: str) -> dict[str, Any]:
    name, _, value = part.partition("=")
    if value not in _CHOICES.get(name, ()):
        known = [*_PRESETS, *(f"{key}={'|'.join(values)}" for key, values in _CHOICES.items())]
        raise HistoryError(f"conventions: found {part!r}, expected {', '.join(known)} or initial=JSON")
    return {name.replace("-", "_"): value}


# Runs --------------------------------------------------------------------------------------------

_NAMES: Final = {"get": "read", "put": "write", "cas": "cas"}
"""The commands of the key-value store (`protocols.client_sessions`), as a compare-and-set register
calls them."""


def from_operations(records: Iterable[Record], name: str = "run") -> History:
    """Return the client operations among the records as a history of registers, one per key.

    Outcome "fail" becomes an operation that did nothing, "info" one that takes effect at any time after its
    call or never. Times are true nanoseconds. Commands without a key are skipped.

    Raises:
        HistoryError: a command is not one of the key-value store.
    """
    operations = (record for record in records if isinstance(record, sim.trace.records.Operation))
    return History(
        name, "cas-register", tuple(_of_record(each) for each in operations if len(each.command) > 1)
    )


def _of_record(record: sim.trace.records.Operation) -> Operation:
    name, key, *arguments = record.command
    if name not in _NAMES:
        raise HistoryError(f"found the command {name!r}, expected one of {', '.join(_NAMES)}")
    statuses: dict[str, Status] = {"ok": "ok", "fail": "fail", "info": "unknown"}
    never = record.completed_at_ns < 0
    status = "pending" if never else statuses[record.outcome]
    return Operation(
        process=record.client,
        f=_NAMES[name],
        argument=tuple(arguments) if len(arguments) > 1 else next(iter(arguments), None),
        result=record.value if status == "ok" else None,
        status=status,
        call=record.at_ns,
        end=None if never else record.completed_at_ns,
        key=key,
    )
