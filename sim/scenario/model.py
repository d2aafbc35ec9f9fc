"""The scenario as a whole."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Literal

from pydantic import ConfigDict, Field, PrivateAttr, ValidationInfo, field_validator
from pydantic.json_schema import GenerateJsonSchema
from pydantic_core import core_schema

from sim.faults import Fault, FaultField, check_occurrences, conflicts
from sim.faults.triggers import Trigger
from sim.scenario import validation
from sim.scenario.components import Protocol, Workload
from sim.scenario.expectations import Expect, Preconditions, expect_schema
from sim.scenario.hardware import Clocks, Disk, Nodes
from sim.scenario.upgrade import VERSION
from sim.schema.base import SHARED, Context, Duration, Model, PositiveDuration, RateBound
from sim.schema.links import Network
from sim.schema.quantities import written_duration
from sim.schema.selectors import Someone
from sim.trace.expectation import MetricInfo

DEFAULT_NAME = "scenario"
NAME_MAX = 100
INITIAL_ENTRIES_MAX = 10_000_000


class Liveness(Model):
    """The second phase: everything is healed and restarted, and a leader must serve in time."""

    within_ns: PositiveDuration = Field(
        alias="within", description="a leader must serve so soon after heal_at"
    )
    heal_at_ns: Duration = Field(alias="heal_at", description="when every fault ends and every process runs")
    settle_ns: Duration = Field(
        0, alias="settle", description="within, without and cut_off begin so long after heal_at (default 0s)"
    )
    steady_ns: PositiveDuration | None = Field(
        None, alias="steady", description="then the same leader must lead for so long without a break"
    )
    without: Someone | None = Field(None, description="who is dead from heal_at on, such as minority")
    cut_off: Someone | None = Field(None, description="who runs but is isolated from then on, such as leader")


class Initial(Model):
    """What the servers have on their disks when the run begins."""

    log_lengths: tuple[Annotated[int, Field(ge=0, le=100_000)], ...] = Field(
        description="entries in the log of each server, in their order; all of term 1, uncommitted"
    )
    shuffle: bool = Field(False, description="which server has which log is drawn from the seed")


class MustTolerate(Model):
    """Bounds within which the protocol must be safe, also where it assumes less.

    A violation beyond them is broken beyond the assumptions, if the protocol assumes less.
    """

    clock_rate_ppb: RateBound | None = Field(None, alias="clock_rate", description="no clock is more wrong")
    clock_error_ns: Duration | None = Field(
        None, alias="clock_error", description="no wall clock is further from the truth"
    )
    pause_ns: Duration | None = Field(None, alias="pause", description="no process stands still for longer")
    delay_ns: Duration | None = Field(None, alias="delay", description="no message takes longer")


class Scenario(Model):
    """A leader election scenario: a world, what goes wrong in it, and what is expected."""

    model_config = ConfigDict(title="leadersim scenario")

    schema_version: int = Field(
        VERSION,
        alias="schema",
        description="version of the file format",
        json_schema_extra={"const": VERSION},
    )
    name: str = Field(
        DEFAULT_NAME,
        pattern=r"^[a-z0-9]+(-[a-z0-9]+)*$",
        max_length=NAME_MAX,
        description="words in lower case, joined by hyphens",
    )
    description: str = Field("", description="what happens, and what it shows")
    duration_ns: PositiveDuration = Field(alias="duration", description="length of the run")
    seed: Annotated[int, Field(ge=0, lt=1 << 64)] = Field(1, description="what all randomness comes from")
    protocol: Protocol = Field(description="who elects a leader, and how: a name and its parameters")
    workload: Workload | None = Field(None, description="what the leader is for: a name and its parameters")
    network: Network = Field({}, validate_default=True, description="what links are like")
    clocks: Clocks = Field({}, validate_default=True, description="what clocks are like")
    disk: Disk = Field({}, validate_default=True, description="what disks are like")
    initial: Initial | None = Field(None, description="what is on the disks at the start (default: nothing)")
    nodes: Nodes = Field({}, validate_default=True, description="what processors are like")
    liveness: Liveness | None = Field(None, description="second phase: heal everything, a leader must serve")
    faults: tuple[FaultField, ...] = Field((), description="what goes wrong: one timing and one action each")
    stop_when: Trigger | None = Field(None, description="the run ends when this happens")
    client_timeout_ns: PositiveDuration = Field(
        "1s",
        validate_default=True,
        alias="client_timeout",
        description="the system is available if commands commit in it",
    )
    tie_break: Literal["fifo", "seeded"] = Field(
        "fifo", description="order of simultaneous events: as they were made, or drawn from the seed"
    )
    must_tolerate: MustTolerate = Field(
        {}, validate_default=True, description="bounds within which the protocol must be safe"
    )
    preconditions: Preconditions = Field(
        (), validate_default=True, description="what must happen for the run to mean anything"
    )
    expect: Expect = Field({}, validate_default=True, description="what must come out: metric -> condition")

    _dropped: tuple[str, ...] = PrivateAttr(())
    _source: str = PrivateAttr("")
    _needs_trust: bool = PrivateAttr(False)
    _upgraded: bool = PrivateAttr(False)
    _written: dict[str, Any] = PrivateAttr({})

    @field_validator("schema_version")
    @classmethod
    def _known_version(cls, value: int) -> int:
        if value > VERSION:
            raise ValueError(
                f"found version {value}, newer than {VERSION}: this file needs a newer leadersim"
            )
        if value < VERSION:
            raise ValueError(f"found version {value}, expected {VERSION}")
        return value

    @field_validator("duration_ns")
    @classmethod
    def _tell_duration(cls, value: int, info: ValidationInfo[Context]) -> int:
        info.context.duration_ns = value
        return value

    @field_validator("liveness")
    @classmethod
    def _inside_the_run(cls, value: Liveness | None, info: ValidationInfo[Context]) -> Liveness | None:
        duration = info.context.duration_ns
        if value is None or duration is None:
            return value
        end = value.heal_at_ns + value.settle_ns + value.within_ns + (value.steady_ns or 0)
        if end > duration:
            parts = (
                "heal_at"
                + " + settle" * bool(value.settle_ns)
                + " + within"
                + " + steady" * bool(value.steady_ns)
            )
            written = f"found {parts} = {written_duration(end)}"
            raise ValueError(f"{written}, expected it inside the run of {written_duration(duration)}")
        info.context.heal_at_ns = value.heal_at_ns
        return value

    @field_validator("initial")
    @classmethod
    def _a_log_each(cls, value: Initial | None, info: ValidationInfo[Context]) -> Initial | None:
        if value is not None and (total := sum(value.log_lengths)) > INITIAL_ENTRIES_MAX:
            raise ValueError(
                f"found {total:,} entries in all, more than the limit of {INITIAL_ENTRIES_MAX:,}"
            )
        names, protocol = info.context.names, info.data.get("protocol")
        if value is None or names is None or protocol is None:
            return value
        servers = names.roles["servers"]
        if not all(hasattr(role.storage(), "preload") for role in protocol.spec.roles):
            raise ValueError(f"the servers of {protocol.name} keep no log that could have entries")
        if len(value.log_lengths) != len(servers):
            raise ValueError(
                f"found {len(value.log_lengths)} lengths of logs, expected {len(servers)}: one a server"
            )
        return value

    @field_validator("faults")
    @classmethod
    def _no_contradictions(cls, value: tuple[Fault, ...], info: ValidationInfo[Context]) -> tuple[Fault, ...]:
        check_occurrences(value, info.context)
        conflicts.check(value, info.context)
        if (protocol := info.data.get("protocol")) is not None:
            validation.check_admin_commands(value, protocol, info.context)
            named = {
                (at, *keys): name for at, each in enumerate(value) for keys, name in each.classes.items()
            }
            validation.check_class_names(named, protocol.spec)
        return value

    @field_validator("stop_when")
    @classmethod
    def _known_class(cls, value: Trigger | None, info: ValidationInfo[Context]) -> Trigger | None:
        if value is not None and (protocol := info.data.get("protocol")) is not None:
            validation.check_class_names(value.classes, protocol.spec)
        return value

    @property
    def dropped(self) -> tuple[str, ...]:
        """Parameters of the file's protocol that the one given in its place does not have."""
        return self._dropped

    @property
    def written(self) -> dict[str, Any]:
        """What a file of it says, with every change; lists are tuples."""
        return self._written

    @property
    def source(self) -> str:
        """The file that it came from, as it was named."""
        return self._source

    @property
    def upgraded(self) -> bool:
        """Whether the source declared `schema: 1` and was converted to the current format on loading."""
        return self._upgraded

    @property
    def needs_trust(self) -> bool:
        """Whether it runs code or reads files that a stranger's scenario may not: `--trust`."""
        return self._needs_trust


# The JSON Schema --------------------------------------------------------------------------------


def json_schema(metrics: Mapping[str, MetricInfo]) -> dict[str, Any]:
    """Return the JSON Schema (draft 2020-12) of a scenario file, for editors.

    It says less than the loader: names of nodes, overlaps and other things that depend on the rest
    of the file are not in it. The parameters are those of the protocols that are installed.
    """
    shared: dict[str, Any] = {}
    schema = _simple(Scenario.model_json_schema(schema_generator=_WithoutNull), shared)
    schema["properties"]["expect"] |= expect_schema(metrics)
    schema["$defs"] |= dict(sorted(shared.items()))
    return {"$schema": "https://json-schema.org/draft/2020-12/schema", **schema}


class _WithoutNull(GenerateJsonSchema):
    """An optional key may be left out, but not be null."""

    def nullable_schema(self, schema: core_schema.NullableSchema) -> dict[str, Any]:
        return self.generate_inner(schema["schema"])


def _simple(schema: Any, shared: dict[str, Any]) -> Any:
    """Return the schema without titles that are made up from names, and without defaults of null.

    What is `SHARED` goes to `shared`, and is referred to where it was.
    """
    if isinstance(schema, list):
        return [_simple(item, shared) for item in schema]
    if not isinstance(schema, dict):
        return schema
    plain = {
        key: _simple(value, shared)
        for key, value in schema.items()
        if not (key == "title" and isinstance(value, str)) and not (key == "default" and value is None)
    }
    if SHARED not in plain:
        return plain
    name, content = plain.pop(SHARED)
    shared[name] = content
    return {"$ref": f"#/$defs/{name}", **plain}
