"""The blocks on what a node is made of: `clocks:`, `disk:` and `nodes:`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Literal, Self

from pydantic import Field, model_validator

from sim.rng.distributions import Distribution
from sim.schema import distributions, quantities
from sim.schema.base import (
    SHARED,
    Context,
    Duration,
    Model,
    PositiveDuration,
    RateBound,
    RateError,
    Read,
    Share,
    either,
    mistakes,
)
from sim.schema.distributions import DurationDistribution, OffsetDistribution
from sim.schema.quantities import Written
from sim.schema.selectors import per_node


def _drift(written: Any, context: Context) -> dict[str, Distribution]:
    """Return node -> distribution; one distribution alone is for all nodes."""

    def read(value: Any) -> Distribution:
        return distributions.read(value, quantities.rate_error, context)

    if isinstance(written, Mapping) and written and not any(key in distributions.NAMES for key in written):
        return per_node(written, context, read)
    return dict.fromkeys(context.names.nodes if context.names else (), read(written))


def _drift_schema() -> dict[str, Any]:
    one = {SHARED: ["rateErrors", distributions.schema(quantities.rate_error)]}
    names = {"not": {"enum": list(distributions.NAMES)}}
    many = {"type": "object", "propertyNames": names, "additionalProperties": one, "minProperties": 1}
    return {"anyOf": [one, many]}


class RandomWalk(Model):
    """Every so often the rate error moves by one step up or down, within a limit."""

    step_ppb: RateBound = Field(alias="step", description="how far the rate error moves each time")
    every_ns: PositiveDuration = Field(alias="every", description="how often")
    limit_ppb: RateBound = Field(alias="limit", description="how far it gets, up or down")


class Piece(Model):
    """From a time on, another rate error."""

    at_ns: Duration = Field(alias="at", description="from when on")
    rate_ppb: RateError = Field(alias="rate", description="the rate error from then on")


class DriftModel(Model):
    """How rate errors change: one of these."""

    random_walk: RandomWalk | None = Field(None, description="every so often a step up or down")
    piecewise: tuple[Piece, ...] = Field((), description="a rate error from each time on")

    @model_validator(mode="after")
    def _one_of_them(self) -> Self:
        if (self.random_walk is None) == (not self.piecewise):
            raise ValueError("expected either random_walk or piecewise")
        times = [piece.at_ns for piece in self.piecewise]
        if times != sorted(times):
            raise mistakes([(("piecewise",), "found times out of order, expected them ascending")])
        return self


def _model(model: DriftModel | str, context: Context) -> DriftModel:
    return model if isinstance(model, DriftModel) else DriftModel.model_construct()


class Ntp(Model):
    """How wall clocks are corrected."""

    every_ns: PositiveDuration = Field(alias="every", description="how often a node asks, such as 64s")
    mode: Literal["slew", "step"] = Field("slew", description="run faster or slower for a while, or jump")
    slew_rate_ppb: RateBound = Field(
        "500ppm", validate_default=True, alias="slew_rate", description="how much faster or slower"
    )
    error: OffsetDistribution = Field(
        "0s", validate_default=True, description="error of the answer (half the asymmetry of the path)"
    )


class Clocks(Model):
    """The nodes' clocks. Rate errors move timers, offsets only the wall clock."""

    drift: Annotated[Mapping[str, Distribution], Written(_drift, _drift_schema)] = Field(
        "0ppm", validate_default=True, description="rate error: for all nodes, or {n1: 100ppm, clients: ...}"
    )
    offset: OffsetDistribution = Field(
        "0s", validate_default=True, description="of the wall clocks at the start"
    )
    drift_model: Annotated[DriftModel, Read(either(Literal["constant"], DriftModel), _model)] = Field(
        "constant", validate_default=True, description="how rate errors change (default: not)"
    )
    ntp: Ntp | None = Field(None, description="how wall clocks are corrected; without it they are not")


class Stalls(Model):
    """Times in which the disk completes nothing."""

    every: DurationDistribution = Field(description="from the end of one to the start of the next")
    length: DurationDistribution = Field(description="how long one lasts")


class Disk(Model):
    """The nodes' disks."""

    write: DurationDistribution = Field("0s", validate_default=True, description="time to write a record")
    fsync: DurationDistribution = Field("0s", validate_default=True, description="time to make it durable")
    torn_writes: Share = Field(
        "0%", validate_default=True, description="share of crashes that leave a part of the unsynced records"
    )
    stalls: Stalls | None = Field(None, description="times in which the disk completes nothing")


class Nodes(Model):
    """The nodes' processors."""

    service_time: DurationDistribution = Field(
        "0s", validate_default=True, description="time to handle one message"
    )
    start: DurationDistribution = Field(
        "0s", validate_default=True, description="when each process of the protocol starts"
    )
