"""Synthetic answers on a terminal and in a pipe."""

import re
import shutil
import subprocess
from dataclasses import replace

import pytest

from analysis.render import (
    Answer,
    Block,
    Code,
    Column,
    Conclusion,
    Finding,
    Lanes,
    NextStep,
    Paragraph,
    Table,
)
from analysis.render.terminal import OutputCapabilities, render
from tests.support.answers import too_wide
from tests.support.synthetic_summaries import failover, ten_seconds

TERMINAL = OutputCapabilities(watched=True)
WIDTHS = range(80, 121, 5)
PROSE = "The well-known leader of eu-central-1/zone-b didn't answer its lease_duration's end. " * 4


def lines(*blocks: Block, look: OutputCapabilities = TERMINAL) -> list[str]:
    """Return the lines of an answer that has only these blocks."""
    return render(Answer(blocks=blocks), look).splitlines()


# Prose ----------------------------------------------------------------------------------------------


@pytest.mark.parametrize("width", WIDTHS)
def test_prose_fits_and_no_word_is_broken(width: int) -> None:
    """No part of an answer breaks a word, not even at a hyphen."""
    finding = Finding("fault-missed", {"fault": PROSE})
    for answer in (
        Answer(title=PROSE),
        Answer(subject=[Paragraph(PROSE)]),
        Answer(blocks=[Table([Column(), Column()], [["downtime", PROSE]])]),
        Answer(blocks=[Code(f"    {PROSE}")]),
        Answer(findings=[finding]),
        Answer(conclusion=Conclusion("unsafe_as_expected", "UNSAFE, as expected", PROSE)),
        Answer(steps=[NextStep("fix", PROSE)]),
    ):
        screen = render(answer, OutputCapabilities(width=width, watched=True))

        assert too_wide(screen, width) == []
        assert " ".join(PROSE.split()) in " ".join(screen.split())


@pytest.mark.parametrize("figure", ["0.38 s", "14 ms", "> 6.0 s", "seed 12"])
def test_a_figure_stays_on_one_line(figure: str) -> None:
    """All but its last character would still fit on the first line."""
    assert lines(Paragraph(f"{'x' * (80 - len(figure))} {figure} y"))[1] == f"{figure} y"


def test_a_wide_character_takes_two_columns() -> None:
    """Nine words of eight columns, and the spaces between them, fill 80 columns."""
    assert [len(line.split()) for line in lines(Paragraph("東京大阪 " * 12))] == [9, 3]


def test_prose_without_spaces_fits_if_it_is_in_wide_characters() -> None:
    """Chinese and Japanese have no spaces, and may be broken between any two characters."""
    text = "東京のリーダーが停止した" * 8
    for block in (Paragraph(text), Table([Column(), Column()], [["4.0 s", text]])):
        shown = lines(block)

        assert too_wide("\n".join(shown), 80) == []
        assert "".join("".join(shown).split()).endswith(text)


def test_a_word_that_is_longer_than_a_line_stays_whole() -> None:
    """A path or an address is of no use in pieces."""
    path = "/srv" * 30

    assert lines(Paragraph(f"See {path} there.")) == ["See", path, "there."]


def test_the_markup_of_rich_is_not_interpreted() -> None:
    text = "[bold]n1[/bold] :smile: [/]"

    assert lines(Paragraph(text)) == [text]
    assert [line.strip() for line in lines(Table([Column(text)], [[text]]))] == [text, text]


def test_colour_changes_no_text() -> None:
    answer = ten_seconds(*failover(None))._answer(verbose=True)
    coloured = render(answer, replace(TERMINAL, color=True))
    stripped = re.sub("\x1b\\[[0-9;]*m", "", coloured)

    assert stripped != coloured
    assert [line.rstrip() for line in stripped.splitlines()] == render(answer, TERMINAL).splitlines()


def test_the_verdict_is_last_and_its_finding_is_said_once() -> None:
    stale, missed = Finding("stale-write", {"count": 3}), Finding("missed-job", {"count": 1})
    answer = Answer(findings=[stale, missed], conclusion=Conclusion("fail", "FAILED", finding=stale))
    *_, findings, verdict = (" ".join(part.split()) for part in render(answer).split("\n\n"))

    assert findings == f"warning {missed.text} [missed-job]"
    assert verdict == f"FAILED {stale.text} [stale-write]"


def test_details_are_shown_only_if_verbose() -> None:
    answer = Answer(findings=[Finding("model-remark", {"notice": "7.0 s"})])

    assert "7.0 s" not in render(answer)
    assert "7.0 s" in render(replace(answer, verbose=True))


# Tables ---------------------------------------------------------------------------------------------


def test_columns_are_aligned_despite_wide_characters() -> None:
    table = Table([Column(), Column("runs", "number")], [["東京", "5"], ["Berlin", "1,200"]])

    assert lines(table) == ["           runs", "  東京        5", "  Berlin  1,200"]


@pytest.mark.parametrize(("width", "parts"), [(80, 3), (120, 2), (200, 1)])
def test_a_wide_table_is_split_and_loses_no_cell(width: int, parts: int) -> None:
    """The names take 6 columns and each figure 12, so that 6, 9 or all 14 figures fit beside them."""
    titles = [f"figure_{number:03}" for number in range(14)]
    cells = [f"{1000 + number}" for number in range(14)]
    table = Table([Column(), *(Column(title, "number") for title in titles)], [["raft", *cells]])
    screen = render(Answer(blocks=[table]), OutputCapabilities(width=width))
    headers, rows = zip(*(part.splitlines() for part in screen.split("\n\n")), strict=True)

    assert too_wide(screen, width) == []
    assert [row.split()[0] for row in rows] == ["raft"] * parts
    assert [title for header in headers for title in header.split()] == titles
    assert [cell for row in rows for cell in row.split()[1:]] == cells


def test_a_histogram_gives_way_to_figures() -> None:
    """It is left out rather than given a table of its own."""
    table = Table([Column(), Column(kind="number"), Column(kind="bars")], [["a", "1" * 70, "▁▂▃▄▅▆▇█"]])

    assert [line.split() for line in lines(table)] == [["a", "1" * 70]]
    assert lines(table, look=OutputCapabilities(width=120))[0].endswith("▁▂▃▄▅▆▇█")


# Streams --------------------------------------------------------------------------------------------


def test_a_terminal_without_unicode_gets_ascii() -> None:
    lanes = Lanes(ten_seconds(*failover(None)).metrics, with_faults=True)
    histogram = Table([Column(), Column(kind="bars")], [["a", "▁▂▃▄▅▆▇█"]])

    for block in (lanes, histogram):
        plain, drawn = lines(block, look=replace(TERMINAL, unicode=False)), lines(block)
        assert ("".join(plain).isascii(), "".join(drawn).isascii()) == (True, False)
        assert len(plain[0]) == len(drawn[0])


def test_a_pipe_gets_whole_commands() -> None:
    command = "leadersim run a.yaml" + " --set protocol.nodes=3" * 9
    answer = Answer(steps=[NextStep("replay", command=command)])

    assert render(answer) == f"replay: {command}\n"


@pytest.mark.skipif(not shutil.which("sh"), reason="needs a POSIX shell")
@pytest.mark.parametrize(
    "written",
    [
        "--set 'faults.0={at: 2s,  crash: leader}'",
        """--set 'title=Bob'"'"'s bad day' --trust""",
        "--set \"name=a 'b' c\" -v",
        "--set 'title=東京の 障害'",
        "--set 'title=a b\u00a0c\u3000d'",
        "--set title=東京のリーダーが停止した",
    ],
)
@pytest.mark.parametrize("width", [80, 91, 120])
def test_a_wrapped_command_gives_the_shell_the_same_arguments(written: str, width: int) -> None:
    command = "printf '<%s>' 'my scenario.yaml'" + f" {written}" * 8
    screen = render(
        Answer(steps=[NextStep("why", command=command)]), OutputCapabilities(width=width, watched=True)
    )

    assert screen.count("\n") > 1
    assert too_wide(screen, width) == []
    assert output_of(screen.removeprefix("why:")) == output_of(command)


def output_of(command: str) -> bytes:
    """Run a command in the shell."""
    return subprocess.run(["sh", "-c", command], capture_output=True, check=True).stdout


def test_rendering_in_a_notebook_displays_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    """Left to itself, rich adds an empty output to the cell for each line that it lays out."""
    displayed: list[object] = []
    monkeypatch.setattr("rich.console._is_jupyter", lambda: True)
    monkeypatch.setattr("rich.jupyter.display", lambda *output: displayed.append(output))

    assert lines(Paragraph("n1 leads.")) == ["n1 leads."]
    assert displayed == []


def test_two_columns_of_prose_that_do_not_fit_go_below_each_other() -> None:
    row = ["1.0 s", "the switch in the second rack failed", "n2 was elected"]
    answer = Answer(blocks=[Table([Column(kind="number"), Column(), Column()], [row])])

    wide, narrow = (render(answer, OutputCapabilities(width=width)).splitlines() for width in (80, 50))

    assert (len(wide), [line.strip() for line in narrow]) == (1, [f"{row[0]}  {row[1]}", row[2]])
