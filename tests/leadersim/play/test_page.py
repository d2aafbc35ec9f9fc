"""The bundles are current and small, have their licence, and use colours that all can tell apart."""

import re
from hashlib import sha256
from itertools import pairwise
from typing import Any

import numpy as np
import pytest

from tests.support.paths import ROOT

PAGE = ROOT / "page"
BUNDLES = {
    # The most bytes of each.
    "analysis/render/lanes/lanes.js": 65_000,
    "leadersim/_play/play.js": 101_000,
    "analysis/render/lanes/lanes.css": 11_000,
    "leadersim/_play/play.css": 21_000,
}


def made_of() -> str:
    """Return the hash of the sources, as page/build.mjs computes it."""
    files = [path for path in (PAGE / "src").rglob("*") if path.is_file()]
    files += [PAGE / "build.mjs", PAGE / "package-lock.json"]
    found = sha256()
    for path in sorted(files, key=lambda path: path.relative_to(PAGE).as_posix()):
        found.update(f"{path.relative_to(PAGE).as_posix()}\n".encode() + path.read_bytes())
    return found.hexdigest()


@pytest.mark.parametrize("name", BUNDLES)
def test_bundles_are_made_of_these_sources(name: str) -> None:
    """After a change in page/src, run `make -C page bundles`."""
    text = (ROOT / name).read_text("utf-8")

    assert f"of {made_of()}" in text.partition("\n")[0]
    assert len(text.encode()) <= BUNDLES[name]
    assert name.endswith(".css") or "Copyright (c) 2015-present Jason Miller" in text


# Colours -----------------------------------------------------------------------------------------

THEMES = ("light", "dark")
SEEN_BY = {
    # Which cones an eye has: how it sees linear RGB (Machado, Oliveira and Fernandes, 2009, severity 1).
    "all cones": np.eye(3),
    "no red": np.array(
        [[0.152286, 1.052583, -0.204868], [0.114503, 0.786281, 0.099216], [-0.003882, -0.048116, 1.051998]]
    ),
    "no green": np.array(
        [[0.367322, 0.860646, -0.227968], [0.280085, 0.672501, 0.047413], [-0.011820, 0.042940, 0.968881]]
    ),
    "no blue": np.array(
        [[1.255528, -0.076749, -0.178779], [-0.078411, 0.930809, 0.147602], [0.004733, 0.691367, 0.303900]]
    ),
}
Color = Any


def colors(theme: str) -> dict[str, Color]:
    """Return the colours of a theme in linear RGB."""
    text = (PAGE / "src" / "lanes.css").read_text("utf-8")
    found = {}
    for name, *values in re.findall(r"--([\w-]+): light-dark\((#[0-9a-f]{6}), (#[0-9a-f]{6})\);", text):
        value = values[THEMES.index(theme)]
        part = np.array([int(value[i : i + 2], 16) / 255 for i in (1, 3, 5)])
        found[name] = np.where(part <= 0.04045, part / 12.92, ((part + 0.055) / 1.055) ** 2.4)
    return found


def contrast(one: Color, other: Color) -> float:
    """Return the contrast of WCAG 2.2."""
    low, high = sorted(float(each @ [0.2126, 0.7152, 0.0722]) for each in (one, other))
    return (high + 0.05) / (low + 0.05)


def oklab(color: Color) -> Color:
    """Return a colour in Ottosson's Oklab (2020), where distances are what people see."""
    cones = np.cbrt(np.clip(color, 0, 1) @ np.array(
        [[0.4122214708, 0.2119034982, 0.0883024619], [0.5363325363, 0.6806995451, 0.2817188376],
         [0.0514459929, 0.1073969566, 0.6299787005]]
    ))  # fmt: skip
    return cones @ np.array(
        [[0.2104542553, 1.9779984951, 0.0259040371], [0.7936177850, -2.4285922050, 0.7827717662],
         [-0.0040720468, 0.4505937099, -0.8086757660]]
    )  # fmt: skip


@pytest.mark.parametrize("theme", THEMES)
def test_text_has_contrast(theme: str) -> None:
    """WCAG AA: at least 4.5 to 1, for every pair of text and ground that there is."""
    found = colors(theme)
    grounds = {"ground": ("ink", "soft", "anomaly"), "raised": ("ink", "soft", "anomaly"), "faint": ("ink",)}
    pairs = [(text, ground) for ground, texts in grounds.items() for text in texts]
    pairs += [(f"on{i}", f"hue{i}") for i in range(6)] + [("on-anomaly", "anomaly"), ("ground", "soft")]

    assert {
        pair: round(c, 2) for pair in pairs if (c := contrast(*(found[name] for name in pair))) < 4.5
    } == {}


@pytest.mark.parametrize("cones", SEEN_BY)
@pytest.mark.parametrize("theme", THEMES)
def test_one_leader_is_told_from_the_next(theme: str, cones: str) -> None:
    """Colours of leaders that follow each other differ clearly (0.02 can just be seen), for everybody."""
    seen = {name: oklab(color @ SEEN_BY[cones].T) for name, color in colors(theme).items()}
    order = [f"hue{i % 6}" for i in range(7)]

    assert min(float(np.linalg.norm(seen[a] - seen[b])) for a, b in pairwise(order)) > 0.15
