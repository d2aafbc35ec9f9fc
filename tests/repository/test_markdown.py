"""The pages use no syntax that only the site understands, and GitHub hides none of their text."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.markdown import PAGES, name_page, parse_page

MYST = re.compile(
    r"""
    ^:::                    # a directive between colons
    | ^:\ | ^:[\w-]+:\      # a definition, or a field
    | \{[.\#][\w-]+[^}]*\}  # attributes
    | \{[\w:-]+\}`          # a role
    | ^\([\w.-]+\)=$        # a target
    | ^%\ | ^\+\+\+         # a comment, or a break
    | \{\{                  # a substitution
    """,
    re.MULTILINE | re.VERBOSE,
)
ELEMENTS = {"a", "br", "details", "div", "img", "kbd", "p", "picture", "source", "sub", "summary", "sup"}
"""The HTML that pages may use. Anything else is probably a `<placeholder>`, which GitHub would drop."""


def find_foreign_syntax(page: Path) -> Iterator[str]:
    """Yield each piece of a page that GitHub would show as noise, or not at all."""
    for token in parse_page(page):
        if token.type == "fence" and token.info.startswith("{"):
            yield token.info
        elif token.type == "inline":
            yield from MYST.findall(re.sub(r"(`+).+?\1", "`", token.content, flags=re.DOTALL))
        elif token.type.startswith("html_") and not token.content.startswith("<!--"):
            yield from (name for name in re.findall(r"</?([\w-]+)", token.content) if name not in ELEMENTS)


@pytest.mark.parametrize("page", PAGES, ids=name_page)
def test_github_shows_the_page_as_it_is_meant(page: Path) -> None:
    assert list(find_foreign_syntax(page)) == []


@pytest.mark.parametrize(
    "text",
    [
        "```{toctree}\nindex\n```",
        ":::{note}\nText\n:::",
        "term\n: definition",
        "{.stacked}\n| a |\n|---|",
        "See {ref}`leases`.",
        "(leases)=\n# Leases",
        "It writes <name>.json.",
    ],
)
def test_foreign_syntax_is_found(text: str, tmp_path: Path) -> None:
    page = tmp_path / "page.md"
    page.write_text(text, "utf-8")

    assert list(find_foreign_syntax(page))
