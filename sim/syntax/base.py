"""The base class of scenario blocks, and the collection and wording of validation errors.

Each block is one strict, frozen pydantic model, which both defines the syntax and is read by the engine. A
validator raises ValueError for a single error, and uses `collect_errors` or `validation_error` to report
several, each with its path.
"""

from __future__ import annotations

import difflib
import keyword
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import MISSING, Field, dataclass, field, fields
from functools import cache, partial
from typing import Annotated, Any, Generic, NamedTuple, Self, TypeVar

from pydantic import (
    BaseModel,
    ConfigDict,
    Discriminator,
    GetCoreSchemaHandler,
    Tag,
    ValidationError,
    model_validator,
)
from pydantic.fields import FieldInfo
from pydantic.functional_validators import ModelWrapValidatorHandler
from pydantic_core import CoreSchema, ErrorDetails, InitErrorDetails, PydanticCustomError, core_schema

from protocols.api import Group, ProtocolSpec
from sim.errors import Problem, ScenarioError
from sim.syntax import quantities
from sim.syntax.quantities import SHARED as SHARED
from sim.syntax.quantities import describe
from sim.syntax.trust import Trust
from sim.syntax.yaml_document import Document, Path, of_mapping
from sim.trace.expectation import MetricInfo

T = TypeVar("T")

Duration = Annotated[int, quantities.duration]
PositiveDuration = Annotated[int, quantities.positive_duration]
SignedDuration = Annotated[int, quantities.signed_duration]
Fraction = Annotated[float, quantities.fraction]
Bandwidth = Annotated[int, quantities.bandwidth]
RateError = Annotated[int, quantities.rate_error]
RateBound = Annotated[int, quantities.positive_rate_error]
Factor = Annotated[float, quantities.factor]


class Names(NamedTuple):
    """The names of a scenario's nodes by role, and the regions that contain nodes."""

    group: Group
    regions: tuple[str, ...] | None = ()  # None while `network.regions` is not validated
    given: Mapping[str, str] = {}  # default name -> the name in `names:`
    machines: Mapping[str, tuple[str, ...]] = {}  # node -> the nodes of its entry in `machines:`

    @property
    def nodes(self) -> tuple[str, ...]:
        """All nodes without duplicates, in the order of the roles."""
        group = self.group
        return tuple(dict.fromkeys((*group.contenders, *group.servers, *group.clients, *group.resources)))


@dataclass(slots=True)
class Context:
    """The state that validators share. Each block adds to it, in the order of the fields of `Scenario`.

    An attribute is None if the block that sets it is invalid. Checks that depend on it are then skipped.
    """

    document: Document
    trust: Trust
    metrics: Mapping[str, MetricInfo]
    names: Names | None = None
    protocol: ProtocolSpec | None = None
    parameters: object = None  # those of the protocol
    duration_ns: int | None = None
    heal_at_ns: int | None = None
    start_ns: int | None = None  # since midnight; also None if the scenario has no `start`
    is_start_known: bool = True  # not if `start` is invalid, or a block is validated outside a scenario
    is_cluster_changed: bool = False  # whether an override has changed the protocol or the workload
    allows_conflicts: bool = False  # whether faults may overlap, and restart what has not crashed
    left_out: list[str] = field(default_factory=list)  # the user's names of the nodes that it has removed
    place: dict[str, str] = field(default_factory=dict)  # node -> region
    columns: dict[tuple[object, ...], tuple[int, ...]] = field(default_factory=dict)  # read from CSV files
    histograms: dict[tuple[object, ...], dict[float, float]] = field(default_factory=dict)  # read from files
    notices: list[str] = field(default_factory=list)  # for `Scenario.notices`


# Blocks -----------------------------------------------------------------------------------------


def constructor(init: T) -> T:
    """Mark an `__init__` that only users call. Otherwise pydantic would call it while it validates a file."""
    init.__pydantic_base_init__ = True  # type: ignore[attr-defined]
    return init


class Model(BaseModel):
    """The base class of every mapping in a scenario file: strictly typed, frozen, and without extra keys.

    The constructor takes the keys and values of the file. An instance remembers them, so that it can be part
    of a new scenario.
    """

    model_config = ConfigDict(
        strict=True, frozen=True, extra="forbid", defer_build=True, arbitrary_types_allowed=True
    )

    @constructor
    def __init__(self, /, *args: object, **keys: object) -> None:
        document = read_arguments(type(self), args, keys)
        with block_context(document, {}) as context:
            self.__setstate__(self.model_validate(document.values, context=context).__getstate__())

    def _as_written(self) -> dict[str, Any]:
        """Return the mapping that this block was made from."""
        written: dict[str, object] = vars(self).get("_written", {})
        return written

    @model_validator(mode="wrap")
    @classmethod
    def _reword_errors(cls, data: object, handler: ModelWrapValidatorHandler[Self]) -> Self:
        # A key without a value is always an error, but pydantic would accept it for an optional field.
        empty = [key for key, value in data.items() if value is None] if isinstance(data, Mapping) else []
        message = "found nothing after this key; give it a value or leave it out"
        errors: list[ErrorAt] = [((key,), BadKey(message)) for key in empty]
        try:
            valid = handler(data)
        except ValidationError as error:
            errors += [
                (path, reason)
                for path, reason in _reword_details(cls, error)
                if not path or path[0] not in empty
            ]
        if errors:
            raise validation_error(errors)
        if isinstance(data, Mapping):
            vars(valid)["_written"] = data  # a private attribute would take part in comparisons
        return valid


def keys_of(model: type[Model]) -> dict[str, FieldInfo]:
    """Return the fields of a model by the keys that they have in a scenario file."""
    return {info.alias or name: info for name, info in model.model_fields.items()}


def _reword_details(model: type[Model], error: ValidationError) -> list[ErrorAt]:
    details = error.errors(include_url=False)
    # pydantic does not count invalid items, so it would also report their list as too short.
    parents = {detail["loc"][:length] for detail in details for length in range(len(detail["loc"]))}
    return [
        (detail["loc"], _word_error(model, detail))
        for detail in details
        if detail["type"] != "too_short" or detail["loc"] not in parents
    ]


def _word_error(model: type[Model], detail: ErrorDetails) -> Reason:
    kind, location = detail["type"], detail["loc"]
    fields_by_key = keys_of(model)
    if kind == _WORDED:
        return get_reason(detail)
    if kind == "value_error":
        return str(detail["ctx"]["error"])
    if kind == "missing":
        return "this key is missing"
    if kind == "extra_forbidden":
        key = str(location[-1])
        return UnknownKey(f"unknown key '{key}'{nearest(key, fields_by_key)}")
    if kind == "too_short":
        expected = f"at least {detail['ctx']['min_length']}"
    elif kind == "string_pattern_mismatch":
        expected = fields_by_key[str(location[0])].description or "another form"
    elif kind in _EXPECTED:
        expected = _EXPECTED[kind]
    else:
        expected = detail["msg"].removeprefix("Input should be ").replace("True", "true")
    return f"found {describe(detail['input'])}, expected {expected}"


# The expected value in words, by pydantic's error type.
_EXPECTED = {
    "int_type": "an integer",
    "float_type": "a number",
    "string_type": "text",
    "bool_type": "true or false",
    "tuple_type": "a list",
    "dict_type": "a mapping",
    "model_type": "a mapping",
}


def read_arguments(
    cls: type, args: Sequence[object], keys: Mapping[str, object], fixed: Mapping[str, object] | None = None
) -> Document:
    """Return the arguments of a constructor as a file has them: `for_` is `for`, and None is left out.

    `fixed` has the keys that the class itself sets.

    Raises:
        ScenarioError: An argument is positional, or its key is given twice.
    """
    name, values = f"{cls.__name__}()", dict(fixed or {})
    if args:
        text = f"found {describe(args[0])} without a name, expected arguments of the form key=value"
        raise ScenarioError([Problem(name, 1, 1, "", text)])
    for argument, value in keys.items():
        key = argument[:-1] if argument.endswith("_") and keyword.iskeyword(argument[:-1]) else argument
        if value is not None and key in values:
            raise ScenarioError([Problem(name, 1, 1, argument, f"this is already {describe(values[key])}")])
        if value is not None:
            values[key] = value
    return of_mapping(values, name)


@contextmanager
def block_context(document: Document, metrics: Mapping[str, MetricInfo]) -> Iterator[Context]:
    """Yield the context for validating a constructor's arguments, and raise their errors as ScenarioError.

    The checks that depend on other blocks, such as those of node names, are left to the scenario.
    """
    errors: list[ErrorAt] = []
    with _collect_into(errors):
        yield Context(document, Trust(None, True), metrics, is_start_known=False)
    problems = list(document.problems)
    for path, reason in errors:
        text = str(reason)
        # The tags of `either` are in angle brackets, and are not keys of the file.
        steps = [str(step) for step in path if not str(step).startswith("<")]
        if len(steps) == 1:  # name the argument, not the key
            if keyword.iskeyword(steps[0]):
                steps[0] += "_"
            text = re.sub(r"mean '(for|from)'", r"mean '\1_'", text)
        problems.append(Problem(document.name, 1, 1, ".".join(steps), text))
    if problems:
        raise ScenarioError(problems)


# Errors -----------------------------------------------------------------------------------------


class BadKey(ValueError):
    """An error that is shown at a key of the file, and not at its value."""


class UnknownKey(BadKey):
    """A key that its mapping cannot have, although another block might."""


class RefusedValue(ValueError):
    """A well-formed value that this protocol cannot have, although another protocol might."""


Reason = str | ValueError
"""Why a value is rejected: a message, or the exception that has it."""

ErrorAt = tuple[Path, Reason]
"""A reason, and the path of the value that it is about."""

_WORDED = "scenario"  # the pydantic error type of messages that are already worded


def validation_error(errors: Iterable[tuple[Sequence[str | int], Reason]]) -> ValidationError:
    """Return one ValidationError for several (path, reason) pairs, relative to the validated value."""
    return ValidationError.from_exception_data(
        _WORDED,
        [
            InitErrorDetails(
                type=PydanticCustomError(_WORDED, "{reason}", {"reason": reason}), loc=tuple(path), input=None
            )
            for path, reason in errors
        ],
    )


def get_reason(detail: ErrorDetails) -> Reason:
    """Return the reason that `validation_error` was given for an error, or else pydantic's message."""
    reason: Reason = detail["ctx"]["reason"] if detail["type"] == _WORDED else detail["msg"]
    return reason


@contextmanager
def collect_errors() -> Iterator[Callable[..., AbstractContextManager[None]]]:
    """Collect the errors of each `with at(*path)` inside the block, and raise them together at its end.

    >>> try:
    ...     with collect_errors() as at:
    ...         for key, value in {"a": "5", "b": "5s", "c": "soon"}.items():
    ...             with at(key):
    ...                 _ = quantities.duration(value)
    ... except ValidationError as error:
    ...     print([detail["loc"] for detail in error.errors()])
    [('a',), ('c',)]
    """
    errors: list[ErrorAt] = []
    yield partial(_collect_into, errors)
    if errors:
        raise validation_error(errors)


@contextmanager
def _collect_into(errors: list[ErrorAt], *path: str | int) -> Iterator[None]:
    """Suppress a ValueError of the block, and add it to `errors` under `path`."""
    try:
        yield
    except ValidationError as error:
        errors.extend(
            ((*path, *detail["loc"]), get_reason(detail)) for detail in error.errors(include_url=False)
        )
    except ValueError as error:
        errors.append((path, error))


# Each key or word of the scenario format, and what other tools call it. Earlier entries take precedence.
_SYNONYMS = {
    "crash": ("kill", "sigkill", "die", "fail"),
    "stop": ("shutdown", "terminate", "sigterm"),
    "power_off": ("poweroff", "power", "halt"),
    "reset_connections": ("reset", "rst", "reset_peer"),
    "pause": ("suspend", "hang", "sigstop", "gc"),
    "restart": ("reboot", "recover"),
    "partition": ("split", "netsplit"),
    "isolate": ("disconnect", "blackhole"),
    "degrade": ("latency", "loss"),
    "clock": ("skew", "drift"),
    "at": ("time", "after"),
    "for": ("duration", "length"),
    "duration": ("time", "time_limit", "length"),
    "faults": ("nemesis", "failures", "events"),
    "expect": ("assert", "assertions", "checks"),
    "protocol": ("algorithm",),
    "start": ("start_time", "started_at", "begin"),
    "names": ("node_names", "hostnames", "hosts", "aliases"),
    "machines": ("colocated", "placement"),
    "leader": ("primary", "master"),
    "servers": ("members", "cluster_size"),
    "nodes": ("members", "cluster_size", "servers", "replicas", "size", "node_count"),
    "latency": ("delay",),
    "loss": ("packet_loss", "drop"),
}


def find_synonyms(word: str) -> list[str]:
    """Return the keys and words of the scenario format that `word` is a synonym of, the likeliest first."""
    return [name for name, guesses in _SYNONYMS.items() if word in guesses]


def nearest(name: str, known: Iterable[str]) -> str:
    """Return the end of an error message that suggests one of `known` in place of `name`.

    A synonym is preferred to a similar spelling. If there is neither, a short `known` is listed in full.

    >>> nearest("kill", ["crash", "pause"]), nearest("puase", ["crash", "pause"])
    ("; did you mean 'crash'?", "; did you mean 'pause'?")
    """
    names = list(known)
    matches = [synonym for synonym in find_synonyms(name) if synonym in names]
    matches = matches or difflib.get_close_matches(name, names, n=1, cutoff=0.6)
    matches = matches or [known_name for known_name in names if known_name.startswith(f"{name}-")]
    if matches:
        return f"; did you mean '{matches[0]}'?"
    return f"; choose from {', '.join(names)}" if 0 < len(names) <= 24 else ""


# Annotations ------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Read(Generic[T]):
    """Annotation metadata: validate a value as `annotation`, then replace it by `convert(value, context)`."""

    annotation: object
    convert: Callable[[T, Context], object]

    def __get_pydantic_core_schema__(self, source: object, handler: GetCoreSchemaHandler) -> CoreSchema:
        """Return the schema of `annotation`, followed by the conversion."""
        return core_schema.with_info_after_validator_function(
            lambda value, info: self.convert(value, info.context), handler.generate_schema(self.annotation)
        )


def either(plain: object, mapping: object) -> object:
    """Return a union type that validates a mapping as `mapping` and any other value as `plain`."""
    return Annotated[
        Annotated[plain, Tag("<plain>")] | Annotated[mapping, Tag("<mapping>")],
        Discriminator(lambda value: "<mapping>" if isinstance(value, Mapping) else "<plain>"),
    ]


def read_fields(
    cls: type,
    written: Mapping[str, object],
    read: Callable[[Field[object], object], object],
    given: Mapping[str, object],
    others: Iterable[str] = (),
) -> Any:
    """Build a dataclass instance from a mapping whose keys are its fields.

    Args:
        cls: The dataclass.
        written: The mapping from the scenario.
        read: Parses one value, as `read(field, value)`.
        given: Values for fields that `written` lacks. They take precedence over the dataclass's defaults.
        others: More keys to consider when suggesting a correction for an unknown one.
    """
    declared = {declaration.name: declaration for declaration in fields(cls)}
    suggested = [name for name in declared if not declared[name].metadata.get("internal")]
    values = dict(given)
    with collect_errors() as at:
        for key, value in written.items():
            with at(key):
                if key not in declared:
                    raise UnknownKey(f"unknown key '{key}'{nearest(key, [*suggested, *others])}")
                values[key] = read(declared[key], value)
        for name in list_required_fields(cls):
            with at(name):
                if name not in {*written, *given}:
                    raise ValueError("this key is missing")
    return cls(**values)


@cache
def list_required_fields(cls: type) -> list[str]:
    """Return the names of the fields of a dataclass that have no default."""
    return [
        declared.name for declared in fields(cls) if declared.default is declared.default_factory is MISSING
    ]
