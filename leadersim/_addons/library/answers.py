"""What an adapter may answer to an event."""

from typing import Annotated, Literal

from pydantic import BaseModel, ConfigDict, Field, JsonValue, NonNegativeInt, PositiveInt


class _Strict(BaseModel):
    # A misspelt key must not count as an optional one that was left out.
    model_config = ConfigDict(extra="forbid", strict=True)


class Hello(_Strict):
    """The answer to `hello`: the kinds of message, and whether the adapter takes the event `campaign`."""

    messages: list[Annotated[str, Field(pattern=r"^[A-Za-z]\w*$")]]
    campaign: bool = False


class Send(_Strict):
    """Send a message, once all that was saved or appended before it is durable."""

    do: Literal["send"]
    to: PositiveInt
    kind: str
    body: JsonValue


class SetTimer(_Strict):
    """Set a timer to fire after some nanoseconds, or cancel it with None."""

    do: Literal["timer"]
    name: str
    after: NonNegativeInt | None


class Save(_Strict):
    """Replace the term, the vote and whatever else the library keeps on disk beside its log."""

    do: Literal["save"]
    term: NonNegativeInt
    vote: NonNegativeInt | None = None
    state: JsonValue = None


class WrittenEntry(_Strict):
    """An entry of the log."""

    term: NonNegativeInt
    value: str


class Append(_Strict):
    """Replace all entries after an index."""

    do: Literal["append"]
    after: NonNegativeInt
    entries: list[WrittenEntry]


class Answer(_Strict):
    """The answer to any other event: the state of the node after it, and what to do, in order."""

    role: Literal["follower", "candidate", "leader"]
    term: NonNegativeInt
    commit: NonNegativeInt | None = None
    leader: NonNegativeInt | None = None
    actions: list[Annotated[Send | SetTimer | Save | Append, Field(discriminator="do")]]
