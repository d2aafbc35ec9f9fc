"""Keeps the years of tests short."""

from __future__ import annotations

from contextlib import AbstractContextManager
from unittest.mock import patch


def first_round_only() -> AbstractContextManager[object]:
    """Return a context in which a year in this process ends after its first round of incidents."""
    return patch("leadersim._year.results.needed", lambda samples, *_: [sample.size for sample in samples])
