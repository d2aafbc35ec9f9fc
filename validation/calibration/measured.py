"""Tables of failovers measured on real systems, with one row per trial, grouped by system and fault.

failover.csv was measured on one Linux host, and so were unseen.csv and consul.csv, to which nothing was ever
fitted. Other tables need the same columns. Times are milliseconds from the fault. Rows of one group with the
same text in a column `event` were caused by one fault, and count once.
"""

import csv
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal

from sim.errors import UserError

OWN, UNSEEN, CONSUL = (Path(__file__).with_name(f"{name}.csv") for name in ("failover", "unseen", "consul"))
KEYS = ("system", "version", "experiment", "members", "fault", "settings")
"""Columns that the trials of a group have in common."""

Trial = Mapping[str, str]
"""One row: column -> text, "" where nothing was measured."""


@dataclass(frozen=True, slots=True)
class Group:
    """Trials of one experiment. `settings` has the `name=value` pairs of the column of that name."""

    system: str
    version: str
    experiment: str
    members: int
    fault: str
    settings: Mapping[str, str]
    trials: tuple[Trial, ...]


def read(path: Path) -> list[Group]:
    """Return the groups of a table, in the order of their first rows.

    Raises:
        UserError: there is no such file, it is no table, a column is missing, or a row is wrong.
    """
    found: dict[tuple[str, ...], list[Trial]] = {}
    try:
        with path.open(encoding="utf-8", newline="") as file:
            rows = csv.DictReader(file)
            missing = [key for key in KEYS if key not in (rows.fieldnames or ())]
            if missing:
                raise UserError(f"{path}:1: found no column {', '.join(missing)}, expected {', '.join(KEYS)}")
            for row in rows:
                _check(path, rows.line_num, row)
                found.setdefault(tuple(row[key] for key in KEYS), []).append(row)
    except OSError as error:
        raise UserError(f"{path}: {error.strerror or error}") from None
    except (UnicodeDecodeError, csv.Error) as error:
        raise UserError(f"{path}: no table of comma-separated values: {error}") from None
    if not found:
        raise UserError(f"{path}: found no trials, expected one a row")
    return [_group(key, tuple(_once(trials))) for key, trials in found.items()]


def _once(trials: Iterable[Trial]) -> Iterator[Trial]:
    seen = set()
    for trial in trials:
        event = trial.get("event", "")
        if not event or event not in seen:
            yield trial
        seen.add(event)


def third(group: Group, held_out: bool) -> Group:
    """Return the third of the trials that no fit has seen, or the others."""
    chosen = (trial for number, trial in enumerate(group.trials) if (number % 3 == 2) is held_out)
    return replace(group, trials=tuple(chosen))


def _check(path: Path, line: int, row: Mapping[str | None, object]) -> None:
    if None in row or None in row.values():
        raise UserError(f"{path}:{line}: found another number of columns than in the first line")
    members = str(row["members"])
    if not members.isdecimal() or not 1 <= int(members) <= 1000:
        raise UserError(f"{path}:{line}: members: found '{members}', expected a number of servers")
    names = [name for name, _ in _settings(str(row["settings"]))]
    if len(set(names)) < len(names):
        raise UserError(f"{path}:{line}: settings: found a name twice, expected each once")
    for name, value in row.items():
        if str(name).endswith("_ms") and not re.fullmatch(r"(\d+(\.\d*)?)?", str(value)):
            raise UserError(f"{path}:{line}: {name}: found '{value}', expected milliseconds")


def _group(key: tuple[str, ...], trials: tuple[Trial, ...]) -> Group:
    system, version, experiment, members, fault, settings = key
    return Group(system, version, experiment, int(members), fault, dict(_settings(settings)), trials)


def _settings(text: str) -> list[tuple[str, str]]:
    """Return names and values. Any word but "default" is a setting, so that no model overlooks it."""
    words = (word.partition("=") for word in text.split() if word != "default")
    return [(name, value) for name, _, value in words]


def column(name: str, trial: Trial) -> float | None:
    """Return a number that a trial measured, None if it did not."""
    text = trial.get(name, "")
    return float(text) if text else None


# Faults, in the words of the table -------------------------------------------------------------------

Action = Literal["kill", "pause", "stop", "cut"]
Direction = Literal["both", "in", "out"]


@dataclass(frozen=True, slots=True)
class Hit:
    """What was done to the leader.

    `direction`, of a cut: "in": it received nothing, "out": nothing of it arrived. `service_too`: the
    leader of the service was hit with the client that led. `acknowledged`: of a leader that receives nothing,
    whether TCP's acknowledgements got through, so that it could send on; None: the table does not say it.
    """

    action: Action
    direction: Direction = "both"
    service_too: bool = False
    acknowledged: bool | None = None


_ACTIONS: tuple[tuple[Action, str], ...] = (
    ("pause", r"sigstop|paused?\b|kill -stop|frozen"),
    ("stop", r"sigterm|graceful|kill -15|kill -term"),
    ("kill", r"kill|crash"),
    ("cut", r"cut off|partition|isolat|disconnect|drop|block|deaf"),
)
_VICTIM = r"leader|leading|holder"
_SERVICE_TOO = r"(holder|client)\b.*\b(and|with)\b.*\bleader|leader\b.*\b(and|with)\b.*(holder|client)"
_OTHERS = r"(?:followers?|members|others|peers|rest|quorum)"
_WAYS: tuple[tuple[Direction, str], ...] = (
    ("both", r"\bboth\b|\bfull"),
    ("out", rf"leader (?:->|to) (?:the )?{_OTHERS}"),
    ("in", rf"{_OTHERS} (?:->|to) (?:the )?leader"),
    ("out", r"(?:not|cannot|never) (?:be )?heard|sends nothing|(?:not|cannot|can't|never) send"),
    ("in", r"(?:hears|receives) nothing|(?:not|cannot|can't|never) (?:hear|receive)"),
    ("in", r"(?:only|still|can) send|send(?:s|ing)? only"),
    ("out", r"(?:only|still|can) (?:hear|receive)|(?:hear|receiv)\w* only"),
    ("in", r"\b(?:in|inbound|incoming|ingress|input|deaf|receiv\w*)\b"),
    ("out", r"\b(?:out|outbound|outgoing|egress|output|mute|send\w*)\b"),
)
"""The first that is found says which direction was cut."""
_ACKNOWLEDGED = (
    (False, r"\back\w*\b.*\b(?:lost|too|dropped|also|blocked)|\bconnection\b|all packets"),
    (True, r"\back\w*\b.*\b(?:pass|through|get|arrive|allowed|still)|payload|\bdata (?:is|only|packets)"),
)
_ONE_WAY = r"one[- ](?:way|direction|side)|asymmetric|single direction"


def hit_of(fault: str) -> Hit | None:
    """Return what a fault is, None if it is none of these, or not the leader's.

    Raises:
        ValueError: a cut is one-way, and it does not say which way.
    """
    said = " ".join(fault.lower().replace("→", "->").split())
    action = next((action for action, words in _ACTIONS if re.search(words, said)), None)
    if action is None or not re.search(_VICTIM, said):
        return None
    direction = next((way for way, words in _WAYS if action == "cut" and re.search(words, said)), None)
    if action == "cut" and direction is None and re.search(_ONE_WAY, said):
        raise ValueError(f"'{fault}' does not say which way is cut, expected incoming or outgoing")
    told = (passed for passed, words in _ACKNOWLEDGED if direction == "in" and re.search(words, said))
    return Hit(action, direction or "both", bool(re.search(_SERVICE_TOO, said)), next(told, None))
