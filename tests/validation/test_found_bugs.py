"""The catalogue of bugs that leadersim found agrees with its files and its page."""

import re
from dataclasses import replace
from importlib.util import find_spec

from leadersim._fuzz.service_results import Cause
from validation.bugs import page
from validation.bugs.found.catalogue import FINDS, FOLDER, Consequence
from validation.bugs.found.check import ends_like
from validation.bugs.found.real.servers import SERVERS
from validation.conformance.page import with_sections


def test_the_pages_show_the_catalogue() -> None:
    """`python -m validation.bugs.page` renews them."""
    assert with_sections(page.SUMMARY, page.found_summary) == page.SUMMARY.read_text("utf-8")
    assert with_sections(page.DETAILS, page.found_bugs) == page.DETAILS.read_text("utf-8")


def test_each_scenario_has_an_entry_with_a_service_a_script_and_pinned_releases() -> None:
    assert sorted(find.path for find in FINDS) == sorted((FOLDER / "scenarios").iterdir())
    for find in FINDS:
        assert find_spec(find.protocol.partition(":")[0])
        assert find_spec(find.script)
        assert find.server is None or find.server in SERVERS
        assert all(re.fullmatch(r"\S+==[\w.]+", requirement) for requirement in find.requirements)


def test_a_find_is_not_mistaken_for_another_kind_of_failure() -> None:
    two_holders, stuck = Cause("exclusive_leadership"), Cause("progress", ("lock.py:12 in acquire",))
    never_elected = Cause("convergence")

    def matching(ends_at: str | Consequence) -> list[Cause]:
        find = replace(FINDS[0], ends_at=ends_at)
        return [cause for cause in (two_holders, stuck, never_elected) if ends_like(cause, find)]

    assert matching(Consequence.TWO_HOLDERS) == [two_holders]
    assert matching(Consequence.NO_LEADER) == [stuck, never_elected]
    assert matching("lock.py:12") == [stuck]
    assert matching("lock.py:1") == []
