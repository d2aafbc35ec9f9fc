"""The catalogue of bugs that leadersim found agrees with its files and its page. `make bugs` runs them."""

from __future__ import annotations

import re
from importlib.util import find_spec

from tools.bugs import page
from tools.bugs.found.catalogue import FINDS, FOLDER
from tools.bugs.found.real.servers import SERVERS
from tools.conformance.page import renewed


def test_the_page_shows_the_catalogue() -> None:
    """`python -m tools.bugs.page` renews it."""
    text = page.PAGE.read_text("utf-8")

    for section in (page.found_summary, page.found_bugs):
        assert renewed(text, section.__name__, section()) == text


def test_each_scenario_has_an_entry_with_a_service_a_script_and_pinned_releases() -> None:
    assert sorted(find.path for find in FINDS) == sorted((FOLDER / "scenarios").iterdir())
    for find in FINDS:
        assert find_spec(find.protocol.partition(":")[0])
        assert find_spec(find.script)
        assert find.server in SERVERS
        assert all(re.fullmatch(r"\S+==[\w.]+", requirement) for requirement in find.requirements)
