"""Few examples are shipped, a page links to each, and nothing sends a user to one that is not shipped."""

import re
from pathlib import Path

import pytest

from sim.scenario import find, library
from sim.scenario.finding import folder, names
from tests.support.paths import DOCUMENTS, ROOT
from tests.support.scenarios import TEST_SCENARIOS

MOST_EXAMPLES = 65
PAGES = [ROOT / "README.md", *DOCUMENTS]
PACKAGES = ("leadersim", "analysis", "sim", "protocols")
COMMAND = re.compile(r"leadersim (?:run|compare|explain|play) ([a-z][\w/-]*\w)(?:`| --|\n)")
"""A command line with a scenario that is given by its name."""


def texts_for_users() -> dict[Path, str]:
    """Return the pages, notebooks and examples, and the modules with their help, messages and docstrings."""
    modules = [path for package in PACKAGES for path in (ROOT / package).rglob("*.py")]
    paths = [*PAGES, *(ROOT / "notebooks").glob("*.ipynb"), folder() / "README.md", *library(), *modules]
    return {path.relative_to(ROOT): path.read_text("utf-8") for path in paths}


def test_few_examples_are_shipped() -> None:
    """A scenario that only checks something belongs in tests/data/scenarios."""
    assert len(library()) <= MOST_EXAMPLES


def test_pages_link_to_every_example_and_to_no_other() -> None:
    linked = {
        (page.parent / target).resolve()
        for page in PAGES
        for target in re.findall(r"\]\(((?:\.\./)*scenarios/\S+\.yaml)\)", page.read_text("utf-8"))
    }

    assert linked == set(library())


@pytest.mark.slow
def test_a_test_scenario_is_named_only_by_its_path() -> None:
    """A name that is a single word, or a value in scenario files, has other meanings and is not checked."""
    schema = (folder() / "scenario.schema.json").read_text("utf-8")
    stems = [path.stem for path in find(TEST_SCENARIOS)]
    unshipped = {stem for stem in stems if "-" in stem and stem not in schema}
    named = [
        (str(path), word)
        for path, text in texts_for_users().items()
        for word in re.findall(r"[\w/-]+", text)
        if word.rpartition("/")[2] in unshipped and "tests/data/scenarios/" not in word
    ]

    assert named == []


def test_commands_name_only_shipped_examples_and_folders() -> None:
    """The reader's own files have a suffix, and their folders end with a slash."""
    shipped = {"blank", *names(), *(part for name in names() for part in name.split("/"))}
    named = [
        (str(path), name)
        for path, text in texts_for_users().items()
        for name in COMMAND.findall(text)
        if name not in shipped
    ]

    assert named == []
