"""No word of a user becomes markup in Markdown or HTML."""

from collections.abc import Callable
from html.parser import HTMLParser

import pytest
from markdown_it import MarkdownIt

from analysis.render import (
    Answer,
    Code,
    Column,
    Conclusion,
    Finding,
    NextStep,
    Paragraph,
    Plot,
    Section,
    Table,
    html,
    markdown,
)

HOSTILE = [
    "<script>alert(1)</script>",
    '"><img src=x onerror=alert(1)>',
    "</title></pre></code>",
    "a | b \\| c",
    "*a* _b_ ~~d~~",
    "a `b",
    "[a](https://example.com) ![b](c)",
    "&amp; &#60;",
    "# a",
    "- a",
    "+ a",
    "1. a",
    "2) a",
    "> a",
    "---",
    "```",
    "a\\",
    "{{ 7 * 7 }}",
]


class Parsed(HTMLParser):
    """The tags of some HTML with the names of their attributes, and its text."""

    def __init__(self, page: str) -> None:
        super().__init__()
        self.tags: list[tuple[str, ...]] = []
        self.text = ""
        self.feed(page)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append((tag, *(name for name, _ in attrs)))

    def handle_data(self, data: str) -> None:
        self.text += data


def everywhere(text: str) -> Answer:
    """Return an answer with this text wherever a user's words can stand."""
    table = Table([Column(text), Column(text, "number")], [[text, text], [f"  {text}", text]])
    finding = Finding("fault-missed", {"fault": text}, place=text, detail=text)
    return Answer(
        title=text,
        subject=[Paragraph(text)],
        figures=[table],
        blocks=[Section(text, [Code(text), Plot(text, lambda: b"<svg/>")]), Section(text, [], folded=True)],
        findings=[finding],
        conclusion=Conclusion("fail", "FAILED", text),
        steps=[NextStep("why", text, text)],
    )


def from_markdown(answer: Answer) -> str:
    """Return the HTML that a reader of the Markdown gets."""
    return str(MarkdownIt().enable(["table", "strikethrough"]).render(markdown.render(answer)))


RENDERERS: dict[str, Callable[[Answer], str]] = {
    "markdown": from_markdown,
    "card": html.card,
    "page": lambda answer: html.page([answer]),
}


@pytest.mark.parametrize("text", HOSTILE)
@pytest.mark.parametrize("form", RENDERERS)
def test_foreign_text_never_becomes_markup(form: str, text: str) -> None:
    """The result has the structure that a harmless word gives it, and the text in the place of that word."""
    harmless, hostile = (Parsed(RENDERERS[form](everywhere(content))) for content in ("HARMLESS", text))

    assert hostile.tags == harmless.tags
    assert hostile.text == harmless.text.replace("HARMLESS", text)


@pytest.mark.parametrize("form", RENDERERS)
def test_backticks_in_sentences_mark_code(form: str) -> None:
    sentence = "Set `a <b> *c*` now."
    answer = Answer(
        blocks=[Paragraph(sentence), Table([Column(), Column(has_code=True)], [["name", sentence]])],
        conclusion=Conclusion("fail", "FAILED", sentence),
        steps=[NextStep("next", sentence)],
    )
    parsed = Parsed(RENDERERS[form](answer))

    assert parsed.text.count("Set a <b> *c* now.") == parsed.tags.count(("code",)) == 4


@pytest.mark.parametrize("form", RENDERERS)
def test_backticks_in_titles_descriptions_and_cells_stay(form: str) -> None:
    text = "ran `kill`"
    table = Table([Column(text), Column()], [[text, text]])
    parsed = Parsed(RENDERERS[form](Answer(text, [Paragraph(text)], [Section(text, [table])])))

    assert ("code",) not in parsed.tags
    assert parsed.text.count(text) >= 6


def test_dollar_signs_begin_no_mathematics_in_markdown() -> None:
    """GitHub's documentation says to put a span around each. Other renderers need a backslash."""
    text = "from $5 to 9$"
    answer = Answer(text, [Paragraph(text)], [Section(text, [Paragraph(text)], folded=True)])

    assert markdown.render(Answer(text)).count("\\$") == 2
    assert from_markdown(answer).count("from <span>$</span>5 to 9<span>$</span>") == 4


def test_a_line_break_ends_no_row_of_a_table() -> None:
    table = Table([Column("election\ntime")], [["a\n\nb"]])

    assert Parsed(from_markdown(Answer(figures=[table]))).text.split() == ["election", "time", "a", "b"]
    assert len(markdown.render(Answer(figures=[table])).splitlines()) == 3


def test_the_names_of_metrics_stay_readable_in_markdown() -> None:
    assert markdown.render(Answer(subject=[Paragraph("failover_time.p99")])) == "failover_time.p99\n"


@pytest.mark.parametrize("form", RENDERERS)
def test_a_document_begins_with_its_verdict_and_a_screen_ends_with_it(form: str) -> None:
    answer = Answer(figures=[Paragraph("FIGURES")], conclusion=Conclusion("fail", "FAILED"))
    text = Parsed(RENDERERS[form](answer)).text

    assert (text.rindex("FAILED") < text.index("FIGURES")) == (form in ("markdown", "page"))
