"""Makes a site of pages that are written to be read in the repository.

- The lists under "Contents" in index.md become the sidebar.
- The notebooks are copied beside the pages, and links follow them.
- A link to a Markdown file in validation/, tests/ or tools/ becomes a download, like any other file there.
- A comment `<!-- playground: TEXT -->` is shown if the site has the playground.
"""

import re
from pathlib import Path

from docutils import nodes
from sphinx.application import Sphinx

from tools.documents.reference import PAGES

DOCS = Path(__file__).parents[1]
LINKS = {  # from where the repository has a page to where the site has it
    "../../notebooks/": "../notebooks/",
    "../docs/": "../",
    "../../scenarios/README.md": "../reference/scenarios.md",
}
OUTSIDE_PAGE = re.compile(r"\]\((\.\./\.\./(?:validation|tests|tools)/[\w/-]+\.md)(?:#[\w-]+)?\)")
PLAYGROUND = re.compile(r"^<!-- playground:\s(.+?)\s-->$", re.MULTILINE | re.DOTALL)


def setup(app: Sphinx) -> dict[str, bool]:
    """Copy the notebooks, and connect the other changes. Sphinx calls this before it looks for pages."""
    _copy_notebooks()
    app.connect("source-read", _adapt_page)
    app.connect("doctree-read", _mark_tables)
    return {"parallel_read_safe": True}


def _copy_notebooks() -> None:
    """Copy those that have changed, since Sphinx builds changed pages anew."""
    originals, copies = DOCS.parent / "notebooks", DOCS / "notebooks"
    copies.mkdir(exist_ok=True)
    for copy in copies.glob("*.ipynb"):
        if not (originals / copy.name).exists():  # renamed or deleted since the last build
            copy.unlink()
    for notebook in originals.glob("*.ipynb"):
        copy = copies / notebook.name
        if not copy.exists() or copy.read_bytes() != notebook.read_bytes():
            copy.write_bytes(notebook.read_bytes())


def _adapt_page(app: Sphinx, page: str, source: list[str]) -> None:
    text = PLAYGROUND.sub(r"```{only} playground\n\1\n```", source[0])
    for there, here in LINKS.items():
        text = text.replace(f"]({there}", f"]({here}")
    # Sphinx would take such a file for a page of the site, and report that the page is missing.
    text = OUTSIDE_PAGE.sub(r"](path:\1)", text)
    if page == "index":
        text, _, contents = text.partition("\n## Contents\n")
        text += "".join(map(_make_toctree, contents.split("\n### ")[1:]))
    source[0] = text


def _make_toctree(section: str) -> str:
    """Return the part of the sidebar for a heading and its list of links."""
    links = re.findall(r"^- \[(.+?)\]\((?:\.\./)?(\S+)\.\w+\)", section, re.MULTILINE)
    entries = "".join(f"{title.replace('`', '')} <{page}>\n" for title, page in links)
    return f"\n```{{toctree}}\n:caption: {section.splitlines()[0]}\n:hidden:\n{entries}```\n"


def _mark_tables(app: Sphinx, document: nodes.document) -> None:
    """Have site.css stack the rows of the generated tables on a phone."""
    if app.env.docname in (f"reference/{name}" for name in PAGES):
        for table in document.findall(nodes.table):
            table["classes"].append("stacked")
