"""What `leadersim show` prints about log messages and log files."""

import sys
from collections.abc import Sequence
from dataclasses import asdict
from operator import itemgetter

from analysis.grouping import group_by
from analysis.render import Answer, Block, Column, NextStep, Paragraph, Section, Table
from leadersim._addons.check.symptoms import find_symptoms, symptoms, symptoms_in_file
from leadersim._cli.commands.show import Logs, quote_messages
from leadersim._cli.output.console import json_of, print_json, rendered
from leadersim._cli.output.descriptions import Item
from sim.errors import UserError
from sim.untrusted.file_kinds import FileKind, mismatch
from sim.untrusted.files import read_argument, text_of

LOG_SIZE_MAX = 64 << 20


def _list_symptoms() -> list[Item]:
    return [*map(asdict, symptoms())]


def _explain_files(names: Sequence[str], as_json: bool) -> None:
    """Print where logs have known messages, and then what each of these means.

    Raises:
        UserError: A file cannot be read, or none has a known message.
    """
    found: list[Item] = []
    for name in names:
        for occurrence in symptoms_in_file(name, _read_log(name)):
            found.append(asdict(occurrence.symptom) | {"file": name, "lines": occurrence.lines})
    if not found:
        if other_kind := mismatch(names[0], FileKind.LOG):
            raise UserError(f"{names[0]} {other_kind}")
        raise UserError(
            "no known message was found, but this does not mean that the election is healthy; `leadersim "
            "show symptoms` lists the known messages"
        )
    if as_json:
        print_json(found)
        return
    answers = [Answer(blocks=_list_places(found)), *map(_symptom_details, _without_repetitions(found))]
    sys.stdout.write("\n".join(map(rendered, answers)))


def _list_places(found: Sequence[Item]) -> list[Section]:
    """Return a table for each file, which says where its known messages are."""
    columns = [Column(), Column("first line", "number"), Column("count", "number"), Column()]
    sections = []
    for name, items in group_by(found, itemgetter("file")).items():
        rows = []
        for item in items:
            lines = item["lines"]
            rows.append((item["name"], str(lines[0]), str(len(lines)), item["summary"]))
        heading = "Known messages" if name == "-" else f"Known messages in {name}"
        sections.append(Section(heading, [Table(columns, rows)]))
    return sections


def _without_repetitions(found: Sequence[Item]) -> list[Item]:
    """Return each symptom once. Related symptoms share a remedy, which only the last of them keeps."""
    distinct = list({item["name"]: item for item in found}.values())
    for index, item in enumerate(distinct):
        later_remedies = [later["remedy"] for later in distinct[index + 1 :]]
        if item["remedy"] and item["remedy"] in later_remedies:
            distinct[index] = item | {"remedy": "", "table": (), "check": ""}
    return distinct


def _read_log(name: str) -> str:
    try:
        data = sys.stdin.buffer.read(LOG_SIZE_MAX + 1) if name == "-" else read_argument(name, LOG_SIZE_MAX)
    except OSError as error:
        raise UserError(f"cannot read {name}: {error.strerror}") from None
    if len(data) > LOG_SIZE_MAX:
        raise UserError(
            f"{name} is larger than {LOG_SIZE_MAX >> 20} MiB; pass a part of it, as in "
            "`tail -n 100000 FILE | leadersim show -`"
        )
    if data.startswith(b"\x1f\x8b"):
        raise UserError(f"{name} is compressed; use `gzip -dc FILE | leadersim show -`")
    return text_of(data)


def _explain_line(text: str, as_json: bool) -> bool:
    """Print the symptoms in one or more lines of a log. Return whether there are any."""
    items = [asdict(occurrence.symptom) for occurrence in find_symptoms(text)]
    if items:
        screens = (rendered(_symptom_details(item)) for item in items)
        sys.stdout.write(json_of(items) if as_json else "\n".join(screens))
    return bool(items)


def _symptom_details(symptom: Item) -> Answer:
    blocks: list[Block] = [Paragraph(symptom["meaning"])]
    if causes := [(f"{number}.", cause) for number, cause in enumerate(symptom["causes"], 1)]:
        blocks.append(Section("Possible causes", [Table([Column(), Column()], causes)]))
    if symptom["remedy"]:
        blocks.append(Paragraph(symptom["remedy"]))
    if symptom["table"]:
        (first, *others), *rows = symptom["table"]
        blocks.append(Table([Column(first), *(Column(title, "number") for title in others)], rows))
    steps = [NextStep("related", command=f"leadersim show {name}") for name in symptom["see"]]
    if symptom["example"]:
        steps.append(NextStep("example", command=f"leadersim run {symptom['example']}"))
    if symptom["check"]:
        steps.append(NextStep("test", command=f"leadersim check {symptom['check']}"))
    subject = [Paragraph(f"Messages: {quote_messages(symptom['messages'])}", minor=True)]
    return Answer(f"{symptom['name']} ({symptom['system']})", subject, blocks=blocks, steps=steps)


LOGS = Logs(_list_symptoms, _symptom_details, _explain_files, _explain_line)
