"""Histories of client operations, and the models that give the operations their meaning.

A model translates an operation into an *effect*, or into None if the operation does not constrain the order.
Operations with equal effects are interchangeable, which the search exploits.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping
from dataclasses import dataclass
from enum import Enum
from functools import partial
from typing import Any, Final, Literal, get_args

Status = Literal["ok", "pending", "unknown", "fail"]
STATUSES: Final = get_args(Status)


class HistoryError(ValueError):
    """A history is invalid. The message states what was found and what was expected."""


class Initial(Enum):
    """The default of `Conventions.initial`: use the initial value of the history."""

    FROM_HISTORY = "from the history"


@dataclass(frozen=True, slots=True)
class Operation:
    """One operation of a client on one object.

    Attributes:
        process: The client.
        f: The name of the operation, as in Jepsen: "read", "write", "cas" and so on.
        argument: Its argument, or None.
        result: Its return value, or None.
        status: "ok" if it completed, "pending" if it never returned, "unknown" if it returned with an
            indeterminate outcome, and "fail" if it certainly had no effect.
        call: The time of the call, on any common axis, such as positions in a log or nanoseconds.
        end: The time of the return, or None if it never returned.
        key: The object. Objects with different keys are independent.
    """

    process: Hashable
    f: str
    argument: Any
    result: Any
    status: Status
    call: int
    end: int | None
    key: Hashable = None


@dataclass(frozen=True, slots=True)
class History:
    """The operations that clients performed. `linearizable` is the verdict that its source claims, if any."""

    id: str
    model: str  # a key of `MODELS`
    operations: tuple[Operation, ...]
    initial: Any = None
    linearizable: bool | None = None


@dataclass(frozen=True, slots=True)
class Conventions:
    """How to interpret unsuccessful operations, indeterminate operations and reads of null.

    Under all conventions, an operation with the status "fail" had no effect, and one that never returned may
    take effect at any time after its call, or never.

    Attributes:
        failed: A completed compare-and-set, acquire or release that returned false either "observed" that its
            precondition did not hold, or is "dropped" because it may have failed for another reason.
        nil_reads: A completed read of null either observed the "absence" of a value, or is always "legal".
        unknown: An operation with the status "unknown" takes effect either before it returned ("interval") or
            at any time after its call ("open"). In both cases it may also have no effect.
        initial: An initial value that overrides the history's own.
    """

    failed: Literal["observed", "dropped"] = "observed"
    nil_reads: Literal["absence", "legal"] = "absence"
    unknown: Literal["open", "interval"] = "open"
    initial: Any = Initial.FROM_HISTORY


PORCUPINE: Final = Conventions()
"""The conventions of Porcupine's etcd model (github.com/anishathalye/porcupine)."""

KNOSSOS: Final = Conventions(failed="dropped", nil_reads="legal")
"""The conventions of Knossos (github.com/jepsen-io/knossos): failures and nil reads constrain nothing."""


# Effects -----------------------------------------------------------------------------------------

State = Hashable


class Special(Enum):
    """Sentinels that are used in place of a state."""

    ILLEGAL = "the operation cannot have had its result"
    UNOBSERVED = "any of the states that no operation of the history observes or distinguishes"


ILLEGAL: Final = Special.ILLEGAL
UNOBSERVED: Final = Special.UNOBSERVED


@dataclass(frozen=True, slots=True)
class Observe:
    """A read of the whole state, which equals `value`."""

    value: State


@dataclass(frozen=True, slots=True)
class Differ:
    """An observation that the state is not `value`: a failed compare-and-set."""

    value: State


@dataclass(frozen=True, slots=True)
class Holds:
    """An observation of whether a set contains `element`."""

    element: State
    present: bool


@dataclass(frozen=True, slots=True)
class Write:
    """The state becomes `value`."""

    value: State


@dataclass(frozen=True, slots=True)
class Swap:
    """The state was `old` and becomes `new`: a compare-and-set that succeeded."""

    old: State
    new: State


@dataclass(frozen=True, slots=True)
class Append:
    """`text` is appended to the state, which is a string."""

    text: str


@dataclass(frozen=True, slots=True)
class Add:
    """`element` is added to a set."""

    element: State


@dataclass(frozen=True, slots=True)
class Remove:
    """`element` is removed from a set."""

    element: State


@dataclass(frozen=True, slots=True)
class Transact:
    """An atomic sequence of reads and writes of several registers. Each step is (is_write, key, value)."""

    steps: tuple[tuple[bool, State, State], ...]


Effect = Observe | Differ | Holds | Write | Swap | Append | Add | Remove | Transact
BLIND: Final = (Write, Append, Add, Remove)
"""Effects that are legal in every state."""
_OBSERVATIONS: Final = (Observe, Differ, Holds)


def apply(effect: Effect, state: Any) -> State:
    """Return the state after the effect, or `ILLEGAL` if the effect is not possible in `state`."""
    match effect:
        case Observe(value):
            return state if state == value else ILLEGAL
        case Differ(value):
            return ILLEGAL if state == value else state
        case Holds(element, present):
            return state if (element in state) is present else ILLEGAL
        case Write(value):
            return value
        case Swap(old, new):
            return new if state == old else ILLEGAL
        case Append(text):
            return state if state is UNOBSERVED else str(state) + text
        case Add(element):
            return frozenset((*state, element))
        case Remove(element):
            return frozenset(member for member in state if member != element)
        case Transact(steps):
            return _transact(steps, dict(state))


def _transact(steps: tuple[tuple[bool, State, State], ...], values: dict[State, State]) -> State:
    for writes, key, value in steps:
        if writes:
            values[key] = value
        elif values.get(key) != value:
            return ILLEGAL
    return _registers(values)


def _registers(values: Mapping[State, State]) -> State:
    """Return the canonical state of several registers. A null register equals one that was never written."""
    return tuple(sorted(((k, v) for k, v in values.items() if v is not None), key=repr))


def is_pure(effect: Effect) -> bool:
    """Return whether the effect never changes a state in which it is legal."""
    if isinstance(effect, Transact):
        return not any(writes for writes, _, _ in effect.steps)
    return isinstance(effect, _OBSERVATIONS) or (isinstance(effect, Swap) and effect.old == effect.new)


def needed_state(effect: Effect) -> State:
    """Return the only state in which the effect is legal, `ILLEGAL` if there may be several."""
    if isinstance(effect, Observe):
        return effect.value
    return effect.old if isinstance(effect, Swap) else ILLEGAL


def leads_to(effect: Effect, value: State) -> bool:
    """Return whether this effect, followed by any appends or adds, may produce `value` from another state.

    It is False for an append or an add itself, which `can_grow_into` covers.
    """
    if isinstance(effect, Write):
        return can_grow_into(effect.value, value)
    return isinstance(effect, Remove) or (isinstance(effect, Swap) and effect.new == value)


def can_grow_into(state: Any, value: Any) -> bool:
    """Return whether zero or more appends or adds can turn `state` into `value`."""
    if isinstance(state, str) and isinstance(value, str):
        return value.startswith(state)
    if isinstance(state, frozenset) and isinstance(value, frozenset):
        return state <= value
    return bool(state == value)


# Models ------------------------------------------------------------------------------------------

Reader = Callable[[Operation, Conventions], Effect | None]


@dataclass(frozen=True, slots=True)
class Model:
    """The sequential specification of a kind of object: parsers for its initial value and its operations."""

    name: str
    initial: Callable[[Any], State]
    effects: Mapping[str, Reader]

    def start(self, initial: Any, conventions: Conventions) -> State:
        """Return the initial state. Raises `HistoryError` if the value is invalid for this model."""
        chosen = initial if conventions.initial is Initial.FROM_HISTORY else conventions.initial
        return self.initial(chosen)

    def effect(self, operation: Operation, conventions: Conventions) -> Effect | None:
        """Return the effect of the operation, or None if it does not constrain the order.

        Raises:
            HistoryError: The operation's times are inconsistent, or it is not valid for this model.
        """
        if operation.end is None and operation.status in ("ok", "unknown"):
            raise HistoryError(f"end: found null, expected a position, since status is {operation.status!r}")
        if operation.end is not None and operation.end < operation.call:
            raise HistoryError(f"end: found {operation.end}, expected at least call, {operation.call}")
        if operation.f not in self.effects:
            raise HistoryError(f"f: found {operation.f!r}, expected one of {', '.join(self.effects)}")
        return None if operation.status == "fail" else self.effects[operation.f](operation, conventions)


def _value(value: Any) -> Hashable:
    """Convert a JSON value to a hashable form in which different types differ, such as true and 1."""
    if isinstance(value, bool):
        return ("bool", value)
    if isinstance(value, list | tuple):
        return ("list", *map(_value, value))
    if isinstance(value, dict):
        return ("dict", *sorted((str(key), _value(item)) for key, item in value.items()))
    if not isinstance(value, Hashable):
        raise HistoryError(f"found {value!r}, which cannot be compared")
    return value


def _state_reader(state_of: Callable[[Any], State]) -> Reader:
    """Return a `Reader` for an operation that returns the whole state."""

    def read(operation: Operation, conventions: Conventions) -> Effect | None:
        uninformative = operation.result is None and conventions.nil_reads == "legal"
        return None if operation.status != "ok" or uninformative else Observe(state_of(operation.result))

    return read


def _has_succeeded(operation: Operation) -> bool:
    """Return whether the operation succeeded, assuming that it took effect.

    Completing without a result counts as success, because some logs omit the results of such operations.
    """
    if operation.status == "ok" and not isinstance(operation.result, bool | None):
        raise HistoryError(f"ret: found {operation.result!r}, expected true, false or null")
    return operation.status != "ok" or operation.result is not False


def _cas(operation: Operation, conventions: Conventions) -> Effect | None:
    if not isinstance(operation.argument, list | tuple) or len(operation.argument) != 2:
        raise HistoryError(f"arg: found {operation.argument!r}, expected [from, to]")
    old, new = map(_value, operation.argument)
    if _has_succeeded(operation):
        return Swap(old, new)
    return Differ(old) if conventions.failed == "observed" else None


def _lock_operation(held: bool, operation: Operation, conventions: Conventions) -> Effect | None:
    """Return the effect of an acquire (`held` is True) or a release (`held` is False)."""
    if _has_succeeded(operation):
        return Swap(not held, held)
    return Observe(held) if conventions.failed == "observed" else None


def _initial_lock(value: Any) -> State:
    if value not in (None, False, True):
        raise HistoryError(f"init: found {value!r}, expected true (held), false or null")
    return bool(value)


def _text(what: str, value: Any) -> str:
    if not isinstance(value, str):
        raise HistoryError(f"{what}: found {value!r}, expected a string")
    return value


def _text_or_none(what: str, value: Any) -> str:
    return "" if value is None else _text(what, value)


def _contains(operation: Operation, conventions: Conventions) -> Effect | None:
    if operation.status != "ok":
        return None
    if not isinstance(operation.result, bool):
        raise HistoryError(f"ret: found {operation.result!r}, expected true or false")
    return Holds(_value(operation.argument), operation.result)


def _set(what: str, value: Any) -> State:
    if not isinstance(value, list | tuple | None):
        raise HistoryError(f"{what}: found {value!r}, expected a list")
    elements = [_value(element) for element in value or ()]
    # A result with duplicates is not a set. It stays a tuple, which equals no state.
    return tuple(elements) if what == "ret" and len(set(elements)) < len(elements) else frozenset(elements)


_READS, _WRITES = ("r", "read"), ("w", "write")


def _transaction(operation: Operation, conventions: Conventions) -> Effect | None:
    """Return the effect of a transaction such as `[["write", "x", 1], ["read", "y", null]]`.

    The values that were read are taken from the result.
    """
    steps = []
    micro_operations = (
        operation.result if operation.status == "ok" and operation.result is not None else operation.argument
    )
    for step in micro_operations if isinstance(micro_operations, list | tuple) else [None]:
        if not isinstance(step, list | tuple) or len(step) != 3 or step[0] not in (*_READS, *_WRITES):
            raise HistoryError(f"found {step!r}, expected [read or write, key, value]")
        f, key, value = step
        uninformative = value is None and conventions.nil_reads == "legal"
        if f in _WRITES or (operation.status == "ok" and not uninformative):
            steps.append((f in _WRITES, _value(key), _value(value)))
    return Transact(tuple(steps)) if steps else None


def _initial_registers(value: Any) -> State:
    if not isinstance(value, dict | None):
        raise HistoryError(f"init: found {value!r}, expected an object with a value for each key, or null")
    return _registers({key: _value(item) for key, item in (value or {}).items()})


_REGISTER: dict[str, Reader] = {
    "read": _state_reader(_value),
    "write": lambda operation, conventions: Write(_value(operation.argument)),
}
_MODELS = (
    Model("register", _value, _REGISTER),
    Model("cas-register", _value, {**_REGISTER, "cas": _cas}),
    Model("multi-register", _initial_registers, {"txn": _transaction}),
    Model(
        "kv-append",
        partial(_text_or_none, "init"),
        {
            "get": _state_reader(partial(_text_or_none, "ret")),
            "put": lambda operation, conventions: Write(_text("arg", operation.argument)),
            "append": lambda operation, conventions: Append(_text("arg", operation.argument)),
        },
    ),
    Model(
        "mutex",
        _initial_lock,
        {"acquire": partial(_lock_operation, True), "release": partial(_lock_operation, False)},
    ),
    Model(
        "set",
        partial(_set, "init"),
        {
            "add": lambda operation, conventions: Add(_value(operation.argument)),
            "read": _state_reader(partial(_set, "ret")),
            "remove": lambda operation, conventions: Remove(_value(operation.argument)),
            "contains": _contains,
        },
    ),
)
MODELS: Final[Mapping[str, Model]] = {model.name: model for model in _MODELS}
"""The models by name."""


def model_named(name: str) -> Model:
    """Return the model with this name. Raises `HistoryError` if there is none."""
    if name not in MODELS:
        raise HistoryError(f"model: found {name!r}, expected one of {', '.join(MODELS)}")
    return MODELS[name]
