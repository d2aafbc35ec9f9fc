"""Errors that know what was meant, and how they change a document.

A validator that recognises a guess raises a `Correction`. The loader makes that change and validates again,
which reveals the mistakes that the guess hid, and proves that the corrected line is valid.

An accepted correction is made silently. It is for another form of the same value, such as `1ms..5ms` for
`{uniform: [1ms, 5ms]}`. Code that reads or edits `Scenario.written` therefore meets only one form.
A corrected line has the form that the user wrote.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from sim.syntax.yaml_document import Document, Path, to_flow_style

LINE_MAX = 300
"""The length of the longest corrected line that is shown."""
CORRECTIONS_MAX = 200
"""Further mistakes are only reported, so that a hostile file cannot keep the loader busy."""


class BadKey(ValueError):
    """An error that is shown at a key of the file, and not at its value."""


class Correction(ValueError):
    """An error whose remedy is known."""

    is_accepted = False


class WrongValue(Correction):
    """The value `found` stands for `meant`."""

    def __init__(self, message: str, found: object, meant: object) -> None:
        super().__init__(message)
        self.found = found
        self.meant = meant


class OtherForm(WrongValue):
    """A valid value, whose usual form is `meant`. The message is for callers that have no document."""

    is_accepted = True

    def __init__(self, found: object, meant: object) -> None:
        super().__init__(f"found {to_flow_style(found)}, expected {to_flow_style(meant)}", found, meant)


class WrongKey(Correction, BadKey):
    """The value belongs at the path `meant` in the same mapping, or nowhere if that is empty."""

    def __init__(self, message: str, *meant: str, is_accepted: bool = False) -> None:
        super().__init__(message)
        self.meant = meant
        self.is_accepted = is_accepted


def suggest_value(problem: str, found: object, meant: object) -> WrongValue:
    """Return the error that states a problem, and asks whether `meant` was meant."""
    return WrongValue(f"{problem}; did you mean `{to_flow_style(meant)}`?", found, meant)


Reason = str | ValueError
"""Why a value is rejected: a message, or the exception that has it."""

ErrorAt = tuple[Path, Reason]
"""A reason, and the path of the value that it is about."""


class Mistake(NamedTuple):
    """An error at the path that the user wrote, and the valid line that corrects it, if one is known."""

    path: Path
    reason: Reason
    is_at_key: bool
    corrected_line: str = ""


class Corrector:
    """Corrects a document over several validations, and remembers what was wrong."""

    def __init__(self, document: Document) -> None:
        self._document = document
        self._origins: dict[Path, Path] = {}  # where a value was moved to -> where the user wrote it
        self._corrected: list[tuple[Mistake, Path]] = []  # each with the path of the new value
        self._other_forms: list[tuple[Path, OtherForm]] = []
        self._doubtful: set[Path] = set()  # lines that cannot be recommended

    def correct(self, errors: Iterable[ErrorAt]) -> bool:
        """Make the corrections among some errors, and return whether there were any."""
        values = _convert_lists(self._document.values, list)
        is_changed = False
        for location, reason in errors:
            path, existing = _locate(location, values)
            if not isinstance(reason, Correction) or path != existing:
                continue
            if len(self._corrected) >= CORRECTIONS_MAX and not reason.is_accepted:
                continue
            mistake = Mistake(self._trace_back(path), reason, isinstance(reason, BadKey))
            new_path = self._apply(reason, values, path)
            if new_path is not None:
                is_changed = True
                if isinstance(reason, OtherForm):
                    self._other_forms.append((path, reason))
                elif not reason.is_accepted:
                    self._corrected.append((mistake, new_path))
        self._document.values = _convert_lists(values, tuple)
        return is_changed

    def list_mistakes(self, remaining: Iterable[ErrorAt]) -> list[Mistake]:
        """Return what was corrected, and the errors that remain unless the parser has reported them."""
        document = self._document
        mistakes = []
        for location, reason in remaining:
            path, existing = _locate(location, document.values)
            self._doubtful.add(_find_line(path))
            if self._trace_back(existing) not in document.refused:
                is_at_key = path != existing or isinstance(reason, BadKey)
                mistakes.append(Mistake(self._trace_back(path), reason, is_at_key))
        if not self._corrected:
            return mistakes
        # What the command line has set must not be copied into the file.
        self._doubtful |= {_find_line(path) for path, place in document.places.items() if place.source}
        lines = dict.fromkeys(_find_line(path) for _, path in self._corrected)
        values = self._restore_forms()
        texts = {line: _write_line(line, values) for line in lines if line not in self._doubtful}
        corrected = []
        for mistake, path in self._corrected:
            corrected.append(mistake._replace(corrected_line=texts.get(_find_line(path), "")))
        return corrected + mistakes

    def _restore_forms(self) -> dict[str, Any]:
        """Return the corrected values, with those that were valid in the form that the user gave them."""
        values: dict[str, Any] = _convert_lists(self._document.values, list)
        for path, form in reversed(self._other_forms):
            if _locate(path, values) == (path, path):  # a later correction may have moved it
                self._apply(OtherForm(form.meant, form.found), values, path)
        return values

    def _apply(self, correction: Correction, values: dict[str, Any], path: Path) -> Path | None:
        """Change `values`, and return the path of the new value, or None if the correction does not fit."""
        if isinstance(correction, WrongKey):
            return self._move(_look_up(values, path[:-1]), path, correction.meant)
        assert isinstance(correction, WrongValue)
        if _convert_lists(_look_up(values, path), tuple) != correction.found:  # it is about a part of it
            return None
        meant = _convert_lists(correction.meant, list)
        if path:
            _look_up(values, path[:-1])[path[-1]] = meant
        else:
            values.clear()
            values.update(meant)
        return path

    def _move(self, mapping: Any, path: Path, meant: tuple[str, ...]) -> Path | None:
        if not isinstance(mapping, dict):  # the key is part of a text, as in `preconditions`
            return None
        order = list(mapping)
        value = mapping.pop(path[-1])
        if not meant:
            return path
        new_path = (*path[:-1], *meant)
        target = mapping if len(meant) == 1 else mapping.setdefault(meant[0], {})
        if not isinstance(target, dict) or meant[-1] in target:
            self._doubtful.add(_find_line(new_path))  # only the user knows which of two values to keep
            return path
        target[meant[-1]] = value
        for later in order[order.index(path[-1]) + 1 :]:  # a renamed key keeps its position
            mapping[later] = mapping.pop(later)
        self._origins[new_path] = self._trace_back(path)
        return new_path

    def _trace_back(self, path: Path) -> Path:
        """Return where the user wrote the value that is now at `path`."""
        for length in range(len(path), 0, -1):
            if path[:length] in self._origins:
                return (*self._origins[path[:length]], *path[length:])
        return path


def _find_line(path: Path) -> Path:
    """Return the path of what is usually one line: a top-level key, or an item of a top-level list."""
    return path[:2] if len(path) > 1 and isinstance(path[1], int) else path[:1]


def _write_line(line: Path, values: Mapping[str, object]) -> str:
    if not line or line[0] not in values or (len(line) == 1 and line[0] == "faults"):
        return ""
    prefix = f"{line[0]}:" if len(line) == 1 else "-"
    text = f"{prefix} {to_flow_style(_look_up(values, line))}"
    return text if len(text) <= LINE_MAX else ""


def _look_up(value: Any, path: Path) -> Any:
    for step in path:
        value = value[step]
    return value


def _convert_lists(value: object, kind: type) -> Any:
    """Return a deep copy whose lists are of the type `kind`: list for editing, and tuple for validation."""
    if isinstance(value, Mapping):
        return {key: _convert_lists(item, kind) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return kind(_convert_lists(item, kind) for item in value)
    return value


def _locate(location: Path, value: Any) -> tuple[Path, Path]:
    """Return the path of a validation error, and the longest prefix of it that exists in the document.

    pydantic adds the tags of union members to `location`. They are in angle brackets, and are skipped.
    """
    existing: Path = ()
    for step in location:
        if isinstance(step, str) and step.startswith("<"):
            continue
        steps = range(len(value)) if isinstance(value, list | tuple) else value
        if not isinstance(steps, Mapping | range) or step not in steps:
            return (*existing, step), existing
        value = value[step]
        existing = (*existing, step)
    return existing, existing
