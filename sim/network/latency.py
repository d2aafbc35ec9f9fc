"""The latency and loss of a link, drawn in blocks.

Latency and loss have separate streams ("link n1>n2 latency", "link n1>n2 loss"), so enabling loss changes no
latency. A lost message is encoded as a latency of -1, so each message needs only one draw.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import permutations

import numpy as np
import numpy.typing as npt

from sim.network.spec import LinkSpec, Loss
from sim.rng.sampling import Sampler, transform
from sim.rng.streams import FIRST_BLOCK, Seed, Words, first_words, name_keys, words

Rows = npt.NDArray[np.int64]
Block = list[int]
"""Draws in reverse order, so that `pop()` returns the next one."""

LOST = -1
_TWO_64 = 2.0**64


class LatencyDraws:
    """The latencies of a link's messages in order of sending, with LOST for lost ones.

    `first` is the first block, if `FirstDraws` has computed it already.
    """

    def __init__(self, spec: LinkSpec, seed: Seed, link: str, first: Block | None = None) -> None:
        self._spec = spec
        self._seed = seed
        self._name = link
        self._source: _Source | None = None  # made when first needed
        self._block: Block = [] if first is None else first
        self._fetched = len(self._block)

    def draw(self) -> int:
        """Return the next draw."""
        if not self._block:
            self._fetch_block()
        return self._block.pop()

    def _fetch_block(self) -> None:
        if self._source is None:
            self._source = _Source(self._spec, self._seed, self._name, self._fetched)
        self._block = self._source.array().tolist()
        self._fetched += len(self._block)

    @property
    def used(self) -> int:
        """Number of draws taken, which is the number of messages sent."""
        return self._fetched - len(self._block)


class _Source:
    """The random streams of one link, positioned after `drawn` draws."""

    def __init__(self, spec: LinkSpec, seed: Seed, link: str, drawn: int) -> None:
        self._latency = Sampler(spec.latency, seed.key(f"link {link} latency"), drawn)
        self._extra: Sampler | None = None
        self._loss: _LossChain | None = None
        if spec.extra_latency is not None:
            self._extra = Sampler(spec.extra_latency, seed.key(f"link {link} jitter"), drawn)
        if spec.loss.fraction > 0:
            self._loss = _LossChain(spec.loss, seed.key(f"link {link} loss"), drawn)

    def array(self) -> Rows:
        """Return the next block, in reverse order."""
        latencies = self._latency.array()
        if self._extra is not None:
            latencies = latencies + self._extra.array()
        if self._loss is not None:
            latencies = np.where(self._loss.lost(len(latencies)), LOST, latencies)
        return latencies


class _LossChain:
    """Decides which messages are lost. Its arrays are in reverse order, like all blocks."""

    def __init__(self, loss: Loss, key: int, drawn: int) -> None:
        self._key = key
        self._drawn = drawn
        self._bad = False
        self._mean_loss = int(loss.fraction * _TWO_64)
        self._leave = int(_TWO_64 / loss.burst)
        stay = loss.fraction / (1 - loss.fraction) / loss.burst if loss.fraction < 1 else 1.0
        self._enter = int(min(stay, 1.0) * _TWO_64)

    def lost(self, size: int) -> npt.NDArray[np.bool_]:
        drawn = words(self._key, self._drawn, size)
        self._drawn += size
        if self._leave >= _TWO_64 or self._mean_loss >= _TWO_64:
            return drawn < np.uint64(min(self._mean_loss, (1 << 64) - 1))
        return np.array([self._step(word) for word in drawn[::-1].tolist()], dtype=np.bool_)[::-1]

    def _step(self, word: int) -> bool:
        """Move Gilbert's chain by one message and return whether it is lost."""
        self._bad = word >= self._leave if self._bad else word < self._enter
        return self._bad


# The first draws of all links -------------------------------------------------------------------
# A short run takes a few draws from each of many links. One matrix for all links costs about as much as the
# first block of one link, and holds the same values that each link would have drawn.


NODES_MAX = 16
"""In larger clusters most links are never used, so each link draws its own first block."""

Pair = tuple[str, str]


class FirstDraws:
    """The first block of every link's latencies, for any seed."""

    def __init__(self, nodes: Sequence[str], link: Callable[[str, str], LinkSpec]) -> None:
        groups: dict[LinkSpec, list[Pair]] = {}
        if len(nodes) <= NODES_MAX:
            for source, target in permutations(nodes, 2):
                spec = link(source, target)
                if spec.loss.burst == 1 and spec.extra_latency is None:
                    groups.setdefault(spec, []).append((source, target))
        self._groups = [_Group(spec, pairs) for spec, pairs in groups.items()]

    def draw(self, seed: Seed) -> dict[Pair, Block]:
        """Return the first FIRST_BLOCK draws of each link, in reverse order."""
        blocks: dict[Pair, Block] = {}
        for group in self._groups:
            blocks.update(zip(group.pairs, group.draw(seed).tolist(), strict=True))
        return blocks


class _Group:
    """The links that share one `LinkSpec`."""

    def __init__(self, spec: LinkSpec, pairs: list[Pair]) -> None:
        self.pairs = pairs
        self._transform = transform(spec.latency)
        self._latency = name_keys(f"link {source}>{target} latency" for source, target in pairs)
        self._loss: Words | None = None
        if spec.loss.fraction > 0:
            self._loss = name_keys(f"link {source}>{target} loss" for source, target in pairs)
        self._limit = np.uint64(min(int(spec.loss.fraction * 2.0**64), (1 << 64) - 1))

    def draw(self, seed: Seed) -> Rows:
        drawn = self._transform(first_words(seed.keys(self._latency), FIRST_BLOCK))
        if self._loss is not None:
            drawn = np.where(first_words(seed.keys(self._loss), FIRST_BLOCK) < self._limit, LOST, drawn)
        return drawn
