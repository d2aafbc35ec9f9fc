"""Which invariants apply to a protocol, and how they are attached to a run."""

from collections import defaultdict
from dataclasses import dataclass, replace
from typing import cast

import pytest

from protocols.api import Assumptions, Entry, ProtocolSpec
from sim.errors import UserError
from sim.invariants import GENERIC, OPT_IN, Invariant, attach, find_applicable
from sim.invariants.base import REPORTS_MAX, Handler, list_handled_kinds, show
from sim.invariants.leadership import ElectionSafety, ExclusiveLeadership, TokenOrder
from tests.support.invariant_replay import Replay, Violation, replay


@dataclass(frozen=True)
class NoParameters:
    """A protocol without parameters."""


SPEC = ProtocolSpec(
    "toy", "A toy.", NoParameters, (), check=lambda parameters: (), exclusive_leadership=False
)


def test_opt_in_invariants_apply_only_to_protocols_that_guarantee_them() -> None:
    """Overlapping leaders are legal in Raft but a bug in a lease, and not all protocols have sessions."""
    assert find_applicable(SPEC, NoParameters()) == GENERIC
    leases = replace(SPEC, exclusive_leadership=True)
    assert find_applicable(leases, NoParameters()) == (*GENERIC, ExclusiveLeadership, TokenOrder)
    for cls in OPT_IN:
        assert find_applicable(replace(SPEC, guarantees=(cls.name,)), NoParameters()) == (*GENERIC, cls)


def test_an_unknown_guarantee_is_refused() -> None:
    """A misspelt guarantee would silently go unchecked."""
    misspelt = replace(
        SPEC, assumptions=Assumptions(properties=("exclusive_leader",), unguaranteed_because="it is")
    )

    with pytest.raises(UserError, match="toy guarantees unknown properties: exclusive_leader;"):
        find_applicable(misspelt, NoParameters())


def test_attach_subscribes_every_property_that_applies() -> None:
    """The table of listeners is enough for the properties to see two leaders in one term."""
    table: defaultdict[str, list[Handler]] = defaultdict(list)
    reports: list[Violation] = []

    attached = attach(
        find_applicable(SPEC, None),
        Replay(()),
        lambda kind, handler: table[kind].append(handler),
        lambda *r: reports.append(r),
    )
    for node in ("n1", "n2"):
        for handler in table["led"]:
            handler(node, 1)

    assert tuple(map(type, attached)) == find_applicable(SPEC, None)
    assert reports == [("election_safety", ("n1", "n2"), "term 1: led by n1 and by n2")]


@pytest.mark.parametrize("cls", [*GENERIC, *OPT_IN])
def test_every_property_says_what_it_is_and_handles_only_kinds_that_exist(cls: type[Invariant]) -> None:
    """The docstring cites a source. A handler for an unknown kind of event would never be called."""
    public = {name for name in vars(cls) if not name.startswith("_")} - {
        "name",
        "has_checked",
        "describe_lack",
    }

    assert cls.name == "".join(f"_{c.lower()}" if c.isupper() else c for c in cls.__name__)[1:]
    sources = "Raft §", "SOSP", "Kleppmann", "DSN", "USENIX", "docs/reference/services.md"
    assert any(source in (cls.__doc__ or "") for source in sources)
    assert public == {f"on_{kind}" for kind in list_handled_kinds(cast(type, cls))}


def test_names_are_unique() -> None:
    """The names of the properties are keys of the table of metrics."""
    assert len({cls.name for cls in (*GENERIC, *OPT_IN)}) == len(GENERIC) + len(OPT_IN)


def test_one_property_is_reported_ten_times_and_then_no_more() -> None:
    """A broken protocol must not fill the memory with repeated reports."""
    violations = replay((ElectionSafety,), [("led", n, term) for term in range(50) for n in ("n1", "n2")])

    assert len(violations) == REPORTS_MAX
    assert violations[0][2] == "term 0: led by n1 and by n2"


def test_evidence_shows_long_commands_shortened() -> None:
    """A large payload would make the evidence unreadable."""
    assert show(Entry(1, "a")) == "Entry(term=1, command='a')"
    assert len(show(Entry(1, "x" * 1000))) == 80
    assert show(Entry(1, "x" * 1000)).endswith("xxx...")
