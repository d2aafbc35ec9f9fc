"""How the curves of a plot are told apart: a protocol by its colour, and all else by dashes and markers."""

from collections.abc import Hashable, Iterable, Sequence
from typing import Any, NamedTuple
from zlib import crc32

import matplotlib

from analysis.plots.style import DASHES, INK, grey, series_color

MARKERS = "os^DvPX<>p*hd"
"""There are 13 markers and 4 `DASHES`, so a pair of them repeats only after 52 curves."""
_FIRST_COLORS = ("raft", "lease", "zookeeper")


class Series(NamedTuple):
    """A curve. Its `protocol` is "" if it has the runs of several, or if that is unknown."""

    protocol: str
    variant: Hashable  # all else that sets it apart, such as the values of varied settings


def choose_colors(protocols: Iterable[str]) -> dict[str, str]:
    """Return a colour for each protocol. It follows from the name, so it is the same in every figure.

    Raft, the lease and ZooKeeper have the first three colours of the cycle. Another protocol gives way to the
    next free colour only if it meets one that has the same.
    """
    count = len(matplotlib.rcParams["axes.prop_cycle"])
    others = range(len(_FIRST_COLORS), count) or range(count)
    preferred = {}
    for protocol in protocols:
        if protocol.lower() in _FIRST_COLORS:
            preferred[protocol] = _FIRST_COLORS.index(protocol.lower())
        else:
            preferred[protocol] = others[crc32(protocol.encode(errors="replace")) % len(others)]
    numbers: dict[str, int] = {}
    for protocol in sorted(preferred, key=lambda name: (name.lower() not in _FIRST_COLORS, name)):
        candidates = [preferred[protocol], *others, *range(count)]
        free = (number for number in candidates if number not in numbers.values())
        numbers[protocol] = next(free, preferred[protocol])
    return {protocol: series_color(number) for protocol, number in numbers.items()}


def choose_styles(curves: Sequence[Series]) -> list[dict[str, Any]]:
    """Return the colour, the dashes and the marker of each curve. No two get the same.

    If the curves differ only in their protocol, their dashes and markers differ too, which helps in print.
    If there is only one protocol, each curve has its own colour, beginning with that of the protocol.
    """
    protocols = list(dict.fromkeys(curve.protocol for curve in curves))
    variants = list(dict.fromkeys(curve.variant for curve in curves))
    colors = choose_colors(filter(None, protocols)) | {"": grey(INK)}
    cycle = map(series_color, range(len(matplotlib.rcParams["axes.prop_cycle"])))
    spare = [color for color in cycle if color not in colors.values()]
    styles = []
    for protocol, variant in curves:
        # A short colour cycle can leave several protocols with one colour.
        rivals = [other for other in protocols if len(variants) == 1 or colors[other] == colors[protocol]]
        number = rivals.index(protocol) * len(variants) + variants.index(variant)
        dashes = DASHES[number % len(DASHES)]
        palette = [colors[protocol], *spare] if len(protocols) == 1 else [colors[protocol]]
        color = palette[number % len(palette)]
        styles.append({"color": color, "linestyle": dashes, "marker": MARKERS[number % len(MARKERS)]})
    return styles
