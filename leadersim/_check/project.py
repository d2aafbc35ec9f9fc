"""The project file, `.leadersim.yaml`: what configuration files do not say, by name of election.

The file may have several YAML documents, which are read as one. That is why a snippet can be appended to any
project file, whatever its last key and its indentation are.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import asdict, dataclass, fields, replace
from fnmatch import fnmatchcase
from pathlib import Path, PurePosixPath
from typing import Annotated, Any, Literal, Self

from pydantic import AfterValidator, Field, ValidationError, model_validator

from analysis.render.catalogue import catalogue
from leadersim._check.election import ConfiguredElection, FileFinding, FileSetting, Location, Options
from leadersim._check.requirements import Requirement
from protocols.api import SECOND
from protocols.sentinel.parameters import PERSISTENCE
from sim.errors import Problem, ScenarioError, UserError
from sim.escaping import escape
from sim.syntax import yaml_document
from sim.syntax.base import Duration, Model, PositiveDuration, nearest
from sim.syntax.quantities import write_duration
from sim.untrusted.files import GIT, is_folder, read_file

FILE_NAME = ".leadersim.yaml"
FILE_NAMES = (FILE_NAME, ".leadersim.yml")
"""A file with the second name is not read. It is reported, because its name is probably a mistake."""
SKIP = "skip"
"""The key that says that an election or workload is not to be checked."""

_GUESS = "# a guess"
_CHOICES: dict[str, tuple[bool | str, ...]] = {
    "synchronous_mode": (False, True, "quorum"),
    "watchdog": ("off", "automatic", "required"),
    "persistence": PERSISTENCE,
}
"""How the project file writes the values 0, 1, 2... of a setting that is a choice."""


def can_be_ignored(code: str) -> bool:
    """Return whether a finding may be hidden. None may without which a requirement could fail unnoticed."""
    return not (
        code.startswith(("requirement-", "required-")) or code in ("no-stable-leader", "unreadable-file")
    )


def _ignorable(code: str) -> str:
    if code not in catalogue():
        raise ValueError(f"unknown code '{code}'{nearest(code, catalogue())}")
    if not can_be_ignored(code):
        raise ValueError(f"'{code}' cannot be ignored, because a requirement could then fail unnoticed")
    return code


def _requirement(text: str) -> str:
    try:
        Requirement.parse(text)
    except UserError as error:
        raise ValueError(str(error)) from None
    return text


Count = Annotated[int, Field(ge=1, le=1000)]
Amount = Annotated[int, Field(ge=0)]


class Settings(Model):
    """The settings of all systems, by the keys of `ConfiguredElection.settings`."""

    # Kubernetes
    lease_duration: PositiveDuration | None = None
    renew_deadline: PositiveDuration | None = None
    retry_period: PositiveDuration | None = None
    release_on_cancel: bool | None = None
    # etcd
    heartbeat_interval: PositiveDuration | None = None
    election_timeout: PositiveDuration | None = None
    pre_vote: bool | None = None
    # ZooKeeper
    tick_time: PositiveDuration | None = None
    init_limit: Count | None = None
    sync_limit: Count | None = None
    min_session_timeout: PositiveDuration | None = None
    max_session_timeout: PositiveDuration | None = None
    # Consul, Nomad and Vault
    raft_multiplier: Count | None = None
    raft_prevote_disabled: bool | None = None
    performance_multiplier: Count | None = None
    session_ttl: PositiveDuration | None = None
    lock_wait_time: PositiveDuration | None = None
    # Patroni
    ttl: PositiveDuration | None = None
    loop_wait: PositiveDuration | None = None
    retry_timeout: PositiveDuration | None = None
    primary_start_timeout: Duration | None = None
    maximum_lag_on_failover: Amount | None = None
    failsafe_mode: bool | None = None
    synchronous_mode: Literal[False, True, "quorum"] | None = None
    synchronous_mode_strict: bool | None = None
    watchdog: Literal["off", "automatic", "required"] | None = None
    # Sentinel
    quorum: Count | None = None
    down_after_milliseconds: PositiveDuration | None = None
    failover_timeout: PositiveDuration | None = None
    parallel_syncs: Count | None = None
    min_replicas_to_write: Amount | None = None
    min_replicas_max_lag: Duration | None = None
    persistence: Literal[PERSISTENCE] | None = None  # type: ignore[valid-type]

    @property
    def values(self) -> dict[str, int]:
        """The settings that are given, as `FileSetting.value` has them."""
        given = {key: value for key in Settings.model_fields if (value := getattr(self, key)) is not None}
        return {key: _CHOICES[key].index(value) if key in _CHOICES else value for key, value in given.items()}


class _Shared(Model):
    """The keys that apply to one election, or at the top level to all."""

    rtt: PositiveDuration | None = None
    fsync: PositiveDuration | None = None
    session_timeout: PositiveDuration | None = None
    health_check: PositiveDuration | None = None
    require: tuple[Annotated[str, AfterValidator(_requirement)], ...] = ()
    ignore: tuple[Annotated[str, AfterValidator(_ignorable)], ...] = ()

    @property
    def options(self) -> Options:
        """The keys that are also options of the command line."""
        given: dict[str, Any] = {each.name: getattr(self, each.name, None) for each in fields(Options)}
        return Options(**given)


class _Facts(Settings, _Shared):
    members: Count | None = None
    replicas: Count | None = None
    servers: Count | None = None
    shared_machines: Amount | None = None
    skip: bool = False

    @model_validator(mode="after")
    def _skips_no_requirement(self) -> Self:
        if self.skip and self.require:
            raise ValueError("an election that is skipped cannot meet requirements; remove skip or require")
        return self


class _File(_Shared):
    exclude: tuple[str, ...] = ()
    elections: dict[str, _Facts] = Field(default_factory=dict)


@dataclass(frozen=True, slots=True, eq=False)
class Statement:
    """One entry of `elections`. Its pattern is a name or `path:name`, and may have wildcards."""

    pattern: str
    facts: _Facts
    document: yaml_document.Document

    @property
    def is_exact(self) -> bool:
        """Whether the name has no wildcard."""
        return not re.search(r"[*?[]", self.pattern.rpartition(":")[2])

    def matches(self, name: str, paths: Iterable[str]) -> bool:
        """Return whether it is about the election with this name, which is configured in these files."""
        qualified = [f"{path}:{name}" for path in paths if ":" in self.pattern]
        return any(each == self.pattern or fnmatchcase(each, self.pattern) for each in (name, *qualified))

    def location(self, *key: str) -> Location:
        """Return the line of the entry, or of one of its keys."""
        return Location(self.document.name, self.document.line(("elections", self.pattern, *key)))

    def error(self, key: str, message: str) -> UserError:
        """Return the error for a key that does not fit the election."""
        return ScenarioError([_problem(self.document, ("elections", self.pattern, key), message)])


@dataclass(frozen=True, slots=True)
class Project:
    """A project file, which need not exist. Paths in it are relative to its folder."""

    path: Path
    options: Options = Options()  # noqa: RUF009
    exclude: tuple[str, ...] = ()
    statements: tuple[Statement, ...] = ()
    findings: tuple[FileFinding, ...] = ()

    def relative(self, file: str | Path) -> str:
        """Return a path as the project file writes it. A path outside the project is cut to its name."""
        path, root = Path(os.path.abspath(file)), os.path.abspath(self.path.parent)
        return path.relative_to(root).as_posix() if path.is_relative_to(root) else path.name

    def excludes(self, file: str | Path) -> bool:
        """Return whether a path or one of its folders is excluded."""
        if not self.exclude:
            return False
        path = PurePosixPath(self.relative(file))
        patterns = [str(PurePosixPath(pattern)) for pattern in self.exclude]
        return any(fnmatchcase(str(each), glob) for each in (path, *path.parents[:-1]) for glob in patterns)


def joined(*layers: Options) -> Options:
    """Return options in which later layers override earlier ones. Lists are joined."""
    values = {name: value for layer in layers for name, value in asdict(layer).items() if value is not None}
    for name in ("require", "ignore"):
        values[name] = tuple(dict.fromkeys(each for layer in layers for each in getattr(layer, name)))
    return Options(**values)


def repository_of(path: str | Path) -> Path | None:
    """Return the absolute root of the repository in which a path lies, or None if there is none."""
    path = Path(os.path.abspath(path))
    return next((folder for folder in (path, *path.parents) if os.path.lexists(folder / GIT)), None)


def find(paths: Sequence[str], named: str | Path | None) -> Project:
    """Return the project of a call with these paths. Raise UserError if its file is wrong."""
    if named is not None:
        return _load(Path(named))
    folders = [Path(path) for path in paths if is_folder(Path(path))]
    files = [Path(path) for path in paths if Path(path).name == FILE_NAME]
    files = files or [folder / FILE_NAME for folder in folders if os.path.lexists(folder / FILE_NAME)]
    if len({os.path.abspath(file) for file in files}) > 1:
        raise UserError(f"found the project files {' and '.join(map(str, files))}; check one at a time")
    top = repository_of(".") or Path.cwd()
    above = [folder for folder in (Path.cwd(), *Path.cwd().parents) if folder.is_relative_to(top)]
    places = [Path(os.path.relpath(folder / FILE_NAME)) for folder in above]
    if files := files or [place for place in places if os.path.lexists(place)]:
        return _load(files[0])
    if folders and not folders[0].resolve().is_relative_to(top):
        return Project(folders[0] / FILE_NAME)
    return Project(places[-1])


def passed_over(
    project: Project, paths: Sequence[str], inside: Iterable[Path], is_chosen: bool
) -> Iterator[FileFinding]:
    """Yield a finding for each project file that is not read, although it may be meant for these paths.

    `inside` has the project files below the paths. Those in the folders above them are reported too, unless
    the user has named a project file (`is_chosen`).
    """
    around: set[Path] = set()
    for path in (Path(os.path.abspath(each)) for each in paths if not project.excludes(each)):
        for folder in (path, *path.parents):
            around.update(folder / name for name in FILE_NAMES)
            if os.path.lexists(folder / GIT):
                break
    for file in sorted(set(inside) - around if is_chosen else around.union(inside)):
        if os.path.lexists(file) and os.path.realpath(file) != os.path.realpath(project.path):
            code = "requirement-not-read" if _may_require(file) else "unused-project-file"
            yield FileFinding(
                code, {"project": escape(str(project.path))}, location=Location(os.path.relpath(file))
            )


def _may_require(path: Path) -> bool:
    try:
        project = _load(path)
    except UserError:
        return True
    return bool(project.options.require) or any(each.facts.require for each in project.statements)


def _load(path: Path) -> Project:
    try:
        text = yaml_document.decode(read_file(path, yaml_document.SIZE_MAX), str(path))
    except OSError as error:
        raise UserError(f"cannot read the project file {path}: {error.strerror}") from None
    project = Project(path, findings=tuple(_pasted_guesses(path, text)))
    for document in _documents(path, text):
        try:
            content = _File.model_validate(document.values)
        except ValidationError as error:
            document.problems += [_problem(document, each["loc"], each["msg"]) for each in error.errors()]
        if document.problems:
            raise ScenarioError(document.problems)
        statements = (Statement(pattern, facts, document) for pattern, facts in content.elections.items())
        project = replace(
            project,
            options=joined(project.options, content.options),
            exclude=project.exclude + content.exclude,
            statements=(*project.statements, *statements),
        )
    return project


def _pasted_guesses(path: Path, text: str) -> Iterator[FileFinding]:
    lines = enumerate(map(str.strip, text.split("\n")), 1)
    if marked := [number for number, line in lines if _GUESS in line and not line.startswith("#")]:
        yield FileFinding("guess-stated", {"lines": len(marked)}, location=Location(str(path), marked[0]))


def _documents(path: Path, text: str) -> Iterator[yaml_document.Document]:
    lines_before = 0
    # A snippet that was copied from a screen may be indented.
    for part in re.split(r"(?m)^ *--- *\r?$", text, maxsplit=1000):
        document = yaml_document.Document(str(path), {})
        values: Any = yaml_document.parse_value("\n" * lines_before + part, document)
        document.values = {} if values is None else values
        lines_before += part.count("\n")
        yield document


def _problem(document: yaml_document.Document, path: yaml_document.Path, message: str) -> Problem:
    place = document.place(path)
    return Problem(document.name, place.line, place.column, ".".join(map(str, path)), message)


def snippet(wanted: Sequence[tuple[ConfiguredElection, Sequence[str]]]) -> str:
    """Return the text to append to the project file in order to state these keys, or "" if there are none."""
    entries: dict[str, dict[str, str]] = {}
    for election, keys in wanted:
        is_refusal = election.status != "ok" and keys and SKIP not in keys
        for key in (*keys, *_unknown(election)) if is_refusal else keys:
            lines = entries.setdefault(election.qualified_name or election.name, {})
            lines.setdefault(key, f"{key}: {_proposal(election, key)}")
    for election, _ in wanted:
        if election.status == "skipped":
            lines = entries.get(election.qualified_name or election.name, {})
            lines.setdefault(SKIP, f"# If it elects no leader, write only `{SKIP}: true`.")
    text = ""
    for name, lines in entries.items():
        is_plain = re.fullmatch(r"\w([\w./:-]*\w)?", name)
        text += f"  {name}:\n" if is_plain else f"  {json.dumps(name)}:\n"
        text += "".join(f"    {line}\n" for line in lines.values())
    return f"---\nelections:\n{text}" if text else ""


def _unknown(election: ConfiguredElection) -> Iterator[str]:
    """Yield the keys that would be asked for next, once a refusal is answered."""
    yield from (key for key, setting in election.settings.items() if setting.origin == "guessed")
    if election.members is None:
        yield "members"


def _proposal(election: ConfiguredElection, key: str) -> str:
    """Return the value of a key as the project file writes it, with a comment if it is not known."""
    guess = f"  {_GUESS}: write the real value"
    if key == SKIP:
        return "true  # it is not checked"
    if key in election.numbers:
        return f"{election.numbers[key].number}{guess}"
    setting = election.settings[key]
    return written(key, setting) + ("" if setting.origin == "written" else guess)


def written(key: str, setting: FileSetting) -> str:
    """Return the value of a setting as the project file writes it."""
    if key in _CHOICES:
        return json.dumps(_CHOICES[key][setting.value])
    if setting.unit in ("count", "flag"):
        return setting.text()
    return write_duration(setting.value, "ms" if setting.value % SECOND else "s")
