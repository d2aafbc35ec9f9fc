"""The ways in which the configurations of a sweep differ, and the words for a set of them."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass

from analysis.formatting import setting_name
from analysis.grouping import group_by
from analysis.measures.columns import Row
from analysis.summary.summary import Summary
from analysis.summary.varied import NOT_VARIED, SETTINGS, VariedNumber
from sim.trace.wording import join_words


@dataclass(frozen=True, eq=False)
class Dimension:
    """One way in which configurations can differ: their scenario, their protocol or a varied setting.

    Attributes:
        path: The path of the setting, or else "scenario" or "protocol".
        name: The setting in words, such as "clock rate". It is empty if the values name themselves.
        text_of: The value of each configuration, as the user wrote it.
        numbers: The number for each of these texts. It is empty unless all are quantities.
    """

    path: str
    name: str
    text_of: Mapping[Summary, str]
    numbers: Mapping[str, VariedNumber]

    @property
    def is_setting(self) -> bool:
        """Whether it is neither the scenario nor the protocol."""
        return self.path not in ("scenario", "protocol")

    @property
    def values(self) -> list[str]:
        """The distinct values. Quantities are sorted in the user's direction, and others keep their order."""
        texts = list(dict.fromkeys(self.text_of.values()))
        if self.numbers:
            texts.sort(key=self.numbers.__getitem__, reverse=self.numbers[texts[0]] > self.numbers[texts[-1]])
        return texts

    def label(self, text: str) -> str:
        """Return the label of a value, such as "raft" or "loss=5%"."""
        if not self.name:
            return text
        return f"{self.name} {text}" if text == NOT_VARIED else f"{self.name}={text}"

    def phrase(self, texts: Collection[str]) -> str:
        """Return some of the values in words, such as "raft and bully" or "loss from 1% to 10%"."""
        values = self.values
        chosen = [text for text in values if text in texts]
        if not self.name:
            return join_words(chosen)
        are_adjacent = values.index(chosen[-1]) - values.index(chosen[0]) == len(chosen) - 1
        if self.numbers and are_adjacent and len(chosen) > 2:
            return f"{self.name} from {chosen[0]} to {chosen[-1]}"
        return self.label(join_words(chosen, "or"))


def dimensions(summaries: Sequence[Summary]) -> list[Dimension]:
    """Return the scenario, the protocol and each varied setting, even those that have only one value."""
    scenario = Dimension("scenario", "", {summary: summary.scenario for summary in summaries}, {})
    protocol = Dimension("protocol", "", {summary: summary.protocol for summary in summaries}, {})
    faults: list[Row] = []
    paths: list[str] = []
    for summary in summaries:
        faults += summary.faults
        paths += summary.varied
    settings = [_build_setting(path, summaries, faults) for path in dict.fromkeys(paths)]
    return [scenario, protocol, *settings]


def _build_setting(path: str, summaries: Sequence[Summary], faults: Sequence[Row]) -> Dimension:
    name = "" if path == SETTINGS else setting_name(path, faults)
    text_of = {summary: summary.varied.get(path, NOT_VARIED) for summary in summaries}
    numbers = {}
    for summary, text in text_of.items():
        number = summary.numbers.get(path)
        if number is None or type(number.value) is bool:  # so the values are not all quantities
            return Dimension(path, name, text_of, {})
        numbers[text] = number
    return Dimension(path, name, text_of, numbers)


def find_varied_dimensions(summaries: Sequence[Summary]) -> list[Dimension]:
    """Return the dimensions that have several values."""
    return [dimension for dimension in dimensions(summaries) if len(dimension.values) > 1]


def join_dimensions(parts: Sequence[tuple[Dimension, str]]) -> str:
    """Join a text for each of some dimensions, as in "raft in leader-crash with loss=5% and nodes=3"."""
    names = " in ".join(text for dimension, text in reversed(parts) if not dimension.is_setting)
    settings = " and ".join(text for dimension, text in parts if dimension.is_setting)
    return " with ".join(filter(None, (names, settings)))


def describe_configurations(
    some: Collection[Summary], among: Sequence[Summary], by: Sequence[Dimension], separator: str = "; "
) -> str:
    """Return some configurations in few words, such as "raft with loss from 1% to 10%", or "" for all."""
    return separator.join(join_dimensions(block) for block in _parts(set(some), among, by) if block)


def _parts(
    some: Collection[Summary], among: Sequence[Summary], by: Sequence[Dimension]
) -> Iterator[tuple[tuple[Dimension, str], ...]]:
    """Yield a phrase for each dimension that matters, once for each block of the configurations."""
    if all(summary in some for summary in among):
        yield ()
    elif by:
        first, *rest = by
        groups = group_by(among, first.text_of.__getitem__)
        rest_of = {text: tuple(_parts(some, group, rest)) for text, group in groups.items()}
        for blocks, texts in group_by(rest_of, rest_of.__getitem__).items():
            own = () if len(texts) == len(groups) else ((first, first.phrase(texts)),)
            yield from (own + block for block in blocks)
