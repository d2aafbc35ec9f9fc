"""The inventory of a project: its elections as they were accepted, so that a check fails only on change.

It follows the conventions of the baselines of other linters, such as ESLint's bulk suppressions and PHPStan's
baseline. It is a sorted file beside the project file, has no line numbers, and counts findings by their code.
An election is recognised after it has been moved or renamed.
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import Literal, NamedTuple

from pydantic import BaseModel, ConfigDict, ValidationError

from analysis.render import Severity
from analysis.render.finding import MODEL_LIMIT
from leadersim._check.assessment import Assessment
from leadersim._check.election import FileFinding, Location, ParsedFiles, Status
from leadersim._check.project import Project, can_be_ignored, written
from sim.errors import UserError
from sim.untrusted.files import read_file, write_text

FILE_NAME = ".leadersim-inventory.json"
_SIZE_MAX = 16 << 20
_NOT_ABOUT_THE_FILES = (MODEL_LIMIT, "election-removed", "no-earlier-figures")
"""The findings that depend on what was simulated or compared, and so differ between checks of one project."""


class Entry(BaseModel):
    """An election, something that may be one and was skipped, or a file that has findings of its own.

    Attributes:
        file: The file, or the kustomization that builds it, relative to the project file.
        name: The name of the election. The entry of a file has none.
        system: The product, if it is known.
        status: Only an election that is `ok` was checked.
        reason: Why it was not checked. It is for the reader, and is not compared.
        counts: The numbers of running members, replicas and coordinator's servers that the files give, and
            that of the files or containers that define a member.
        may_write_leases: Whether the files give a controller the permission that its election needs.
        settings: The timers and other settings, as the project file would write them.
        guessed: The counts and settings that the files do not give.
        findings: The codes of the accepted findings, each as often as it occurs.
    """

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    file: str
    name: str = ""
    system: str = ""
    status: Status | None = None
    reason: str = ""
    counts: dict[str, int] = {}
    may_write_leases: bool = False
    settings: dict[str, str] = {}
    guessed: list[str] = []
    findings: list[str] = []

    @property
    def content(self) -> tuple[object, ...]:
        """All that is compared, apart from where the election is."""
        return (
            self.system,
            self.status,
            self.counts,
            self.may_write_leases,
            self.settings,
            self.guessed,
            self.findings,
        )


class Inventory(BaseModel):
    """The content of the file. `paths` are those that were checked, relative to the project file."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)

    format: Literal["leadersim-inventory"]
    version: Literal[1]
    paths: list[str]
    entries: list[Entry]


class _Present(NamedTuple):
    """An entry for the files as they are now, with its place and the findings that it lists."""

    entry: Entry
    location: Location
    findings: list[FileFinding]


@dataclass(frozen=True)
class Changes:
    """The result of comparing the files with an inventory.

    Attributes:
        findings: What has changed.
        accepted: The findings of the files that the inventory lists.
        is_compared: False if there is no inventory for the paths.
    """

    findings: tuple[FileFinding, ...] = ()
    accepted: tuple[FileFinding, ...] = ()
    is_compared: bool = False


def write_inventory(files: ParsedFiles, found: Iterable[Assessment], named: str | Path | None) -> Path:
    """Write the inventory of some files, and return its path.

    Raises:
        UserError: The files have no election, the file cannot be written, or the project's inventory is
            for other paths.
    """
    path, entries = _path(files, named), [each.entry for each in _present(files, found)]
    if not files.elections:
        raise UserError("no election was found, so there is nothing to write into an inventory")
    try:
        paths = [] if named else _load(path).paths
    except UserError:  # it is missing, or has a merge conflict
        paths = []
    if not _covers(files, paths):
        raise UserError(
            f"{path} is for {' and '.join(paths)}; check that too, delete the file, or name another with "
            "--inventory"
        )
    inventory = Inventory(format="leadersim-inventory", version=1, paths=_paths(files), entries=entries)
    write_text(path, inventory.model_dump_json(indent=2, exclude_defaults=True) + "\n")
    return path


def compare_inventory(files: ParsedFiles, found: Iterable[Assessment], named: str | Path | None) -> Changes:
    """Compare the files with the inventory that is named, or else with the project's if it has one.

    Raises:
        UserError: The inventory cannot be read.
    """
    path = _path(files, named)
    if named is None and not os.path.lexists(path):
        return Changes()
    inventory, here = _load(path), Location(str(path))
    # A part of a project is read differently, because its files are not completed by the others.
    if named is None and not _covers(files, inventory.paths):
        return Changes((FileFinding("inventory-not-compared", {"paths": inventory.paths}, location=here),))
    findings: list[FileFinding] = []
    listed: list[FileFinding] = []
    gained: list[FileFinding] = []
    outdated = []
    for old, new in _pairs(inventory.entries, _present(files, found)):
        losses = list(_losses(old, new, here)) if old else []
        findings += losses
        if new:
            listed += new.findings
            gained += _gained(old, new)
        if not losses and _identity(old) != _identity(new and new.entry):
            entry = new.entry if new else old
            assert entry is not None
            outdated.append(entry.name or entry.file)
    if codes := sorted({each.code for each in gained if each.is_serious}):
        findings.append(FileFinding("findings-gained", {"codes": codes}, location=here))
    if outdated and not findings:
        fields = {"count": len(outdated), "first": outdated[0]}
        findings.append(FileFinding("inventory-outdated", fields, location=here))
    return Changes(tuple(findings), tuple(each for each in listed if each not in gained), is_compared=True)


def _path(files: ParsedFiles, named: str | Path | None) -> Path:
    return Path(named) if named else Path(files.project).with_name(FILE_NAME)


def _load(path: Path) -> Inventory:
    try:
        return Inventory.model_validate_json(read_file(path, _SIZE_MAX))
    except OSError as error:
        raise UserError(f"cannot read the inventory {path}: {error.strerror}") from None
    except ValidationError:
        raise UserError(f"{path} is not an inventory, or is damaged; use --write-inventory") from None


def _paths(files: ParsedFiles) -> list[str]:
    project = Project(Path(files.project))
    return sorted({path if path == "-" else project.relative(path) for path in files.paths})


def _covers(files: ParsedFiles, paths: Iterable[str]) -> bool:
    """Return whether each of the paths is checked or deleted. A shell's `*.yaml` omits a deleted file."""
    checked, root = _paths(files), Path(files.project).parent

    def is_covered(path: str) -> bool:
        if path == "-":  # standard input is in no directory
            return path in checked
        return any(map(PurePosixPath(path).is_relative_to, checked)) or not os.path.lexists(root / path)

    return all(map(is_covered, paths))


def _present(files: ParsedFiles, found: Iterable[Assessment]) -> list[_Present]:
    """Return the entries for the files, sorted. An election has one for each overlay that builds it."""
    present = []
    for each in found:
        election, findings = each.election, _acceptable(each.election.reported)
        settings = each.deployment.settings if each.deployment else {}
        counts = election.numbers | {"members": election.size.running}
        counts.pop("shared_machines", None)  # of which fewer are no loss
        numbers = {key: count.number for key, count in counts.items() if not count.is_guess}
        if election.definitions:
            numbers["definitions"] = election.definitions
        for path in election.paths:
            entry = Entry(
                file=path,
                name=election.name,
                system=election.system,
                status=election.status,
                reason="" if each.deployment else election.findings[0].text,
                counts=numbers,
                may_write_leases=election.may_write_leases,
                settings={key: written(key, setting).strip('"') for key, setting in sorted(settings.items())},
                guessed=sorted(each.deployment.guessed if each.deployment else ()),
                findings=_codes(findings),
            )
            present.append(_Present(entry, election.location, findings))
    by_file: dict[str, list[FileFinding]] = {}
    for finding in _acceptable(each for each in files.findings if each.code not in files.options.ignore):
        by_file.setdefault(Project(Path(files.project)).relative(finding.location.file), []).append(finding)
    for path, findings in by_file.items():
        present.append(_Present(Entry(file=path, findings=_codes(findings)), findings[0].location, findings))
    return sorted(present, key=lambda each: (each.entry.file, each.entry.name, repr(each.entry)))


def _acceptable(findings: Iterable[FileFinding]) -> list[FileFinding]:
    """Return the findings that an inventory lists. It hides nothing that is about a requirement."""
    of_files = (each for each in findings if each.code not in _NOT_ABOUT_THE_FILES)
    return [each for each in of_files if can_be_ignored(each.code) and each.severity is not Severity.DETAIL]


def _codes(findings: Iterable[FileFinding]) -> list[str]:
    return sorted(each.code for each in findings)


def _identity(entry: Entry | None) -> object:
    return entry and (entry.file, entry.name, entry.content)


_SAME_ELECTION: tuple[Callable[[Entry], object], ...] = (
    _identity,
    lambda entry: (entry.file, entry.name, entry.system),
    lambda entry: (entry.name, entry.content),
    lambda entry: (entry.file, entry.content),
    lambda entry: (entry.name, entry.system),
    lambda entry: (entry.file, entry.system),
    lambda entry: entry.content,
)
"""What an old and a new entry have in common if they are the same election, the best evidence first."""


def _pairs(entries: list[Entry], present: list[_Present]) -> list[tuple[Entry | None, _Present | None]]:
    """Pair the old entries with the present ones. One that has no counterpart is paired with None."""
    pairs: list[tuple[Entry | None, _Present | None]] = []
    for key in _SAME_ELECTION:
        candidates: dict[str, list[_Present]] = {}
        for each in present:
            candidates.setdefault(repr(key(each.entry)), []).append(each)
        unpaired = []
        for entry in entries:
            if same := candidates.get(repr(key(entry))):
                pairs.append((entry, same.pop(0)))
            else:
                unpaired.append(entry)
        entries, present = unpaired, [each for rest in candidates.values() for each in rest]
    return [*pairs, *((entry, None) for entry in entries), *((None, each) for each in present)]


def _losses(old: Entry, new: _Present | None, inventory: Location) -> Iterator[FileFinding]:
    """Yield a finding if an election has disappeared, can no longer be checked or lead, or has shrunk."""
    if not old.counts or old.status == "disabled":  # it was not known to be an election
        return
    if new is None:
        fields = {"name": old.name, "file": old.file}
        yield FileFinding("election-disappeared", fields, location=inventory)
        return
    entry = new.entry
    if entry.status not in ("ok", old.status):
        # Any other reason is printed as a finding of its own.
        fields = {"file": entry.file, "reason": entry.reason if entry.status == "disabled" else ""}
        yield FileFinding("election-no-longer-checked", fields, location=new.location, election=entry.name)
        return
    if old.may_write_leases and not entry.may_write_leases:
        yield FileFinding("permission-lost", location=new.location, election=entry.name)
    for key, before in old.counts.items():
        now = entry.counts.get(key)
        if (1 if now is None else now) < before:
            code = "size-no-longer-known" if now is None else "election-shrank"
            counts = {"file": entry.file, "key": key, "before": before, "now": now}
            yield FileFinding(code, counts, location=new.location, election=entry.name)
            return


def _gained(old: Entry | None, new: _Present) -> list[FileFinding]:
    """Return the findings whose code occurs more often than before. Any of them may be the new one."""
    more = Counter(new.entry.findings) - Counter(old.findings if old else ())
    return [each for each in new.findings if each.code in more]
