"""Loads histories from JSON Lines files and from simulated runs."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import replace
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


def read_histories(
    lines: Iterable[str], name: str, model: str | None = None, conventions: Conventions = PORCUPINE
) -> list[History]:
    """Parse one history from each line, skipping empty lines.

    A line is a JSON object `{id, model, init, linearizable, ops}`. An operation is `{proc, f, arg, ret,
    status, call, end}`, optionally with a `key`. Other keys are ignored. `call` and `end` are integers, and
    `end` is null if the operation never returned. `status` is "ok", "pending", "unknown" or "fail".

    Args:
        lines: The lines of the file.
        name: The file name to use in error messages.
        model: A model that overrides the one named on each line.
        conventions: Every operation is validated under these, so that checking it later cannot raise.

    Raises:
        HistoryError: A line is invalid. The message has the form `name:line: path: found X, expected Y`.
    """
    histories = []
    for number, text in enumerate(lines, start=1):
        if not text.strip():
            continue
        try:
            histories.append(_history(_parse(text), f"line {number}", model, conventions))
        except HistoryError as error:
            raise HistoryError(f"{name}:{number}: {error}") from None
    return histories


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
    ):  # `check` reports the unknown model, so the file's other histories can still be checked
        return History(str(value.get("id", default_id)), name, ())
    chosen = model_named(name)
    chosen.start(value.get("init"), conventions)
    operations = _take(value, "ops", list)
    return History(
        id=str(value.get("id", default_id)),
        model=name,
        operations=tuple(_operation(item, i, chosen, conventions) for i, item in enumerate(operations)),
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
        kind = "a number" if type(value) in (int, float) else _KINDS[type(value)]
        raise HistoryError(f"found {kind}, expected an object")


def _take(value: Mapping[str, Any], key: str, kind: Any, default: Any = _MISSING) -> Any:
    field = value.get(key, default)
    if field is _MISSING:
        raise HistoryError(f"{key}: missing")
    # bool is a subclass of int in Python, but true is not a JSON number.
    if not isinstance(field, kind) or (isinstance(field, bool) and kind not in (bool, bool | None)):
        expected = " or ".join(_KINDS[member] for member in getattr(kind, "__args__", (kind,)))
        raise HistoryError(f"{key}: found {field!r}, expected {expected}")
    return field


# Conventions -------------------------------------------------------------------------------------


def infer_conventions(histories: Iterable[History]) -> Conventions:
    """Infer the conventions of histories from their operations.

    If any operation has the status "fail", as in Jepsen's logs, they are those of Knossos. Otherwise they are
    those of Porcupine, where an unsuccessful compare-and-set completes and returns false.
    """
    failed = any(operation.status == "fail" for history in histories for operation in history.operations)
    return KNOSSOS if failed else PORCUPINE


def alternative_conventions(history: History, conventions: Conventions) -> str:
    """Return the name of the other preset if it interprets any operation differently, and otherwise ""."""
    model = model_named(history.model)
    other = "porcupine" if conventions == KNOSSOS else "knossos"
    differ = any(
        model.effect(operation, conventions) != model.effect(operation, _PRESETS[other])
        for operation in history.operations
    )
    return other if differ else ""


_PRESETS: Final = {"porcupine": PORCUPINE, "knossos": KNOSSOS}
_CHOICES: Final = {
    "failed": ("observed", "dropped"),
    "nil-reads": ("absence", "legal"),
    "unknown": ("open", "interval"),
}


def conventions_from(text: str) -> Conventions:
    """Parse comma-separated presets and choices, such as `knossos` or `failed=dropped,nil-reads=legal`.

    Later items override earlier ones. `initial=JSON` must come last, because its value may contain commas.

    Raises:
        HistoryError: An item is not a known preset or choice.
    """
    head, has_initial, initial = text.partition("initial=")
    chosen = PORCUPINE
    for part in filter(None, (item.strip() for item in head.split(","))):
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
"""The register operation for each command of the key-value store (`protocols.client_sessions`)."""


def from_operations(records: Iterable[Record], name: str = "run") -> History:
    """Convert the client operations among `records` to a history with one register per key.

    An operation with the outcome "fail" had no effect. One with "info" may take effect at any time after its
    call, or never. Times are nanoseconds of simulated time, not of a node's clock. Commands without a key are
    skipped.

    Raises:
        HistoryError: A command is not a command of the key-value store.
    """
    operations = (record for record in records if isinstance(record, sim.trace.records.Operation))
    return History(
        name, "cas-register", tuple(_from_record(record) for record in operations if len(record.command) > 1)
    )


def _from_record(record: sim.trace.records.Operation) -> Operation:
    name, key, *arguments = record.command
    if name not in _NAMES:
        raise HistoryError(f"found the command {name!r}, expected one of {', '.join(_NAMES)}")
    statuses: dict[str, Status] = {"ok": "ok", "fail": "fail", "info": "unknown"}
    pending = record.completed_at_ns < 0
    status = "pending" if pending else statuses[record.outcome]
    return Operation(
        process=record.client,
        f=_NAMES[name],
        argument=tuple(arguments) if len(arguments) > 1 else next(iter(arguments), None),
        result=record.value if status == "ok" else None,
        status=status,
        call=record.at_ns,
        end=None if pending else record.completed_at_ns,
        key=key,
    )
