"""The right form of `network.regions`, for a file that has guessed another.

People put regions at the top level, into a list of nodes, or into `latency`. No correction can be derived
from such a guess, since it lacks either the places or the round-trip times, so the error shows an example.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from sim.errors import Problem

_FORM = (
    "Regions are written as `network: {regions: {place: {n1: east, n2: west}, "
    "matrix: {east: {west: 70ms}}}}`, with round-trip times; `leadersim show regions` prints a whole scenario"
)
_RIGHT_PATH = "network.regions"


def show_form_of_regions(problems: Sequence[Problem], values: Mapping[str, object]) -> list[Problem]:
    """Add the right form to the first problem that is about regions, and has no corrected line."""
    guesses = set(_find_guesses(values, ""))
    shown = list(problems)
    for index, problem in enumerate(problems):
        if problem.path in guesses and not problem.corrected_line:
            sentence = problem.message if problem.message.endswith("?") else f"{problem.message}."
            shown[index] = replace(problem, message=f"{sentence} {_FORM}")
            break
    return shown


def _find_guesses(value: object, path: str) -> Iterator[str]:
    """Yield the path of each key that mentions regions wrongly, and those of the blocks around it."""
    if path == _RIGHT_PATH:
        missing = [key for key in ("place", "matrix") if not isinstance(value, Mapping) or key not in value]
        if missing:
            yield from (path, *(f"{path}.{key}" for key in missing))
        return
    if isinstance(value, tuple):
        value = dict(enumerate(value))
    if not isinstance(value, Mapping):
        return
    for key, part in value.items():
        below = f"{path}.{key}".removeprefix(".")
        is_guess = "region" in str(key) and below != _RIGHT_PATH and not str(key).startswith("region ")
        found = [below] if is_guess else list(_find_guesses(part, below))
        if found:
            yield from (path, *found)
