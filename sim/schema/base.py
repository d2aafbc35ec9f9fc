"""What every block of a scenario is made of: strict and frozen models, with mistakes in plain words.

A block is one class: it says how the block is written, and the engine reads it. A validator raises
ValueError for a mistake. Several mistakes are collected by `together`, each with its path.
"""

from __future__ import annotations

import difflib
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import MISSING, dataclass, field, fields
from functools import cache
from typing import Annotated, Any, NamedTuple, Self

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
from pydantic_core import CoreSchema, InitErrorDetails, PydanticCustomError, core_schema

from sim.renames import current_name, rename_hint
from sim.schema import quantities
from sim.schema.quantities import SHARED as SHARED
from sim.schema.quantities import found
from sim.schema.trust import Trust
from sim.schema.yaml_document import Document, Path
from sim.trace.expectation import MetricInfo

Duration = Annotated[int, quantities.duration]
PositiveDuration = Annotated[int, quantities.positive_duration]
SignedDuration = Annotated[int, quantities.signed_duration]
Share = Annotated[float, quantities.share]
EventRate = Annotated[quantities.Rate, quantities.rate]
Bandwidth = Annotated[int, quantities.bandwidth]
RateError = Annotated[int, quantities.rate_error]
RateBound = Annotated[int, quantities.positive_rate_error]
Factor = Annotated[float, quantities.factor]


class Names(NamedTuple):
    """The nodes by role, and the regions in which there are any."""

    roles: Mapping[str, tuple[str, ...]]  # "contenders", "servers", "clients", "resources"
    regions: tuple[str, ...] | None = ()  # None: not known, because their block was not valid

    @property
    def nodes(self) -> tuple[str, ...]:
        """Every node, once, in the order of the roles."""
        return tuple(dict.fromkeys(node for role in self.roles.values() for node in role))


@dataclass(slots=True)
class Context:
    """What validators know of the rest of the scenario; each part adds to it, in the file's order.

    None means that the part was not valid: what depends on it is then not checked.
    """

    document: Document
    trust: Trust
    metrics: Mapping[str, MetricInfo]
    names: Names | None = None
    protocol: Any = None  # the protocol's ProtocolSpec
    duration_ns: int | None = None
    heal_at_ns: int | None = None
    place: dict[str, str] = field(default_factory=dict)  # node -> region
    columns: dict[tuple[Any, ...], tuple[int, ...]] = field(default_factory=dict)  # read from CSV files


# Mistakes ---------------------------------------------------------------------------------------

mistake = ValueError
"""What a validator raises for one mistake; the message says what was found and what was expected."""

_LISTED = "scenario"  # the type of the errors that `mistakes` makes


def mistakes(listed: Iterable[tuple[Sequence[str | int], str]]) -> ValidationError:
    """Return the error of several mistakes, each with its path from the value that is validated."""
    return ValidationError.from_exception_data(
        _LISTED,
        [
            InitErrorDetails(
                type=PydanticCustomError(_LISTED, "{text}", {"text": text}), loc=tuple(path), input=None
            )
            for path, text in listed
        ],
    )


class together:
    """Collect mistakes, so that all of them are told at once.

    >>> with together() as at:
    ...     for key, value in {"a": "5s", "b": "5"}.items():
    ...         with at(key):
    ...             units.duration(value)
    """

    def __init__(self) -> None:
        self._listed: list[tuple[Path, str]] = []

    def __enter__(self) -> Callable[..., _At]:
        return lambda *path: _At(self._listed, path)

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        if error is None and self._listed:
            raise mistakes(self._listed)


class _At:
    """Notes what is wrong in a block, at a path."""

    __slots__ = ("_listed", "_path")

    def __init__(self, listed: list[tuple[Path, str]], path: Path) -> None:
        self._listed = listed
        self._path = path

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> bool | None:
        if isinstance(error, ValidationError):
            inner = error.errors(include_url=False)
            self._listed.extend(((*self._path, *each["loc"]), each["msg"]) for each in inner)
        elif isinstance(error, ValueError):
            self._listed.append((self._path, str(error)))
        return isinstance(error, ValueError)


# A name of the format -> what people write for it who know other tools. Earlier entries take precedence.
_SYNONYMS = {
    "crash": ("kill", "sigkill", "die", "fail"),
    "stop": ("shutdown", "terminate", "sigterm"),
    "pause": ("freeze", "suspend", "hang", "sigstop", "gc"),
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
    "leader": ("primary", "master"),
    "servers": ("members", "cluster_size"),
    "nodes": ("members", "cluster_size", "servers", "replicas", "size", "node_count"),
    "latency": ("delay",),
    "loss": ("packet_loss", "drop"),
}


def synonyms(word: str) -> list[str]:
    """Return the names of the format that `word` is a common guess for, the likeliest first."""
    return [name for name, guesses in _SYNONYMS.items() if word in guesses]


def nearest(name: str, known: Iterable[str]) -> str:
    """Return the end of an error message that suggests one of `known` in place of `name`.

    A synonym is preferred to a similar spelling. If there is neither, a short `known` is listed in full.

    >>> nearest("kill", ["crash", "pause"]), nearest("puase", ["crash", "pause"])
    ("; did you mean 'crash'?", "; did you mean 'pause'?")
    """
    names = list(known)
    matches = [synonym for synonym in synonyms(name) if synonym in names]
    matches = matches or difflib.get_close_matches(name, names, n=1, cutoff=0.6)
    if matches:
        return f"; did you mean '{matches[0]}'?"
    return f"; there is {', '.join(names)}" if 0 < len(names) <= 24 else ""


# Blocks -----------------------------------------------------------------------------------------


class Model(BaseModel):
    """A mapping of a scenario file: strict, frozen, and nothing but its own keys."""

    model_config = ConfigDict(
        strict=True, frozen=True, extra="forbid", defer_build=True, arbitrary_types_allowed=True
    )

    @model_validator(mode="wrap")
    @classmethod
    def _in_plain_words(cls, data: Any, handler: ModelWrapValidatorHandler[Self]) -> Self:
        # No key has a meaning without a value; pydantic would take it for an optional one left out.
        empty = [key for key, value in data.items() if value is None] if isinstance(data, Mapping) else []
        nothing = "found nothing after this key; give it a value or leave it out"
        wrong: list[tuple[Path, str]] = [((key,), nothing) for key in empty]
        try:
            valid = handler(data)
        except ValidationError as error:
            wrong += [each for each in _translated(cls, error) if not each[0] or each[0][0] not in empty]
        if wrong:
            raise mistakes(wrong)
        return valid


def keys_of(model: type[Model]) -> dict[str, FieldInfo]:
    """Return the fields of a model by the keys that they have in a scenario file."""
    return {info.alias or name: info for name, info in model.model_fields.items()}


def _translated(shape: type[Model], error: ValidationError) -> list[tuple[Path, str]]:
    listed = error.errors(include_url=False)
    # Items that were refused do not count for pydantic: their list is not too short for that.
    inside = {each["loc"][:length] for each in listed for length in range(len(each["loc"]))}
    return [
        (each["loc"], _message(shape, each))
        for each in listed
        if each["type"] != "too_short" or each["loc"] not in inside
    ]


def _message(shape: type[Model], each: Mapping[str, Any]) -> str:
    kind, where = each["type"], each["loc"]
    fields_by_key = keys_of(shape)
    if kind == _LISTED:
        return str(each["msg"])
    if kind == "value_error":
        return str(each["ctx"]["error"])
    if kind == "missing":
        return "this key is missing"
    if kind == "extra_forbidden":
        key = str(where[-1])
        was_renamed = current_name("key", key) in fields_by_key
        return f"unknown key '{key}'{rename_hint('key', key) if was_renamed else nearest(key, fields_by_key)}"
    if kind == "too_short":
        expected = f"at least {each['ctx']['min_length']}"
    elif kind == "string_pattern_mismatch":
        expected = fields_by_key[where[0]].description or "another form"
    else:
        expected = _EXPECTED.get(kind) or each["msg"].removeprefix("Input should be ").replace("True", "true")
    return f"found {found(each['input'])}, expected {expected}"


# What was expected, by the type of pydantic's error.
_EXPECTED = {
    "int_type": "an integer",
    "float_type": "a number",
    "string_type": "text",
    "bool_type": "true or false",
    "tuple_type": "a list",
    "dict_type": "a mapping",
    "model_type": "a mapping",
}


# Annotations ------------------------------------------------------------------------------------


class Read:
    """Metadata of an annotation: validate `shape`, then `convert(value, context)`."""

    def __init__(self, shape: Any, convert: Callable[[Any, Context], Any]) -> None:
        self._shape = shape
        self._convert = convert

    def __get_pydantic_core_schema__(self, source: Any, handler: GetCoreSchemaHandler) -> CoreSchema:
        """Return the shape's own schema, followed by the conversion."""
        convert = self._convert
        return core_schema.with_info_after_validator_function(
            lambda value, info: convert(value, info.context), handler.generate_schema(self._shape)
        )


def either(plain: Any, mapping: Any) -> Any:
    """Return the annotation of what is a mapping of one shape, or else something plain."""
    return Annotated[
        Annotated[plain, Tag("<plain>")] | Annotated[mapping, Tag("<mapping>")],
        Discriminator(lambda value: "<mapping>" if isinstance(value, Mapping) else "<plain>"),
    ]


def read_fields(
    cls: type,
    written: Mapping[str, Any],
    read: Callable[[Any, Any], Any],
    given: Mapping[str, Any],
    others: Iterable[str] = (),
) -> Any:
    """Return an instance of a dataclass, from a mapping with its fields as keys.

    `read(field, value)` reads one. `given` has values for fields that are not written, beside the defaults;
    `others` are names that a mistyped key may mean.
    """
    declared = {each.name: each for each in fields(cls)}
    values = dict(given)
    with together() as at:
        for key, value in written.items():
            with at(key):
                if key not in declared:
                    raise ValueError(f"unknown key '{key}'{nearest(key, [*declared, *others])}")
                values[key] = read(declared[key], value)
        for name in needed(cls):
            with at(name):
                if name not in {*written, *given}:
                    raise ValueError("this key is missing")
    return cls(**values)


@cache
def needed(cls: type) -> list[str]:
    """Return the fields of a dataclass that have no default."""
    return [each.name for each in fields(cls) if each.default is each.default_factory is MISSING]
