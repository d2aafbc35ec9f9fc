"""The three short protocols of `leadersim.examples`, and what a user's own protocol may leave out."""

import ast
import sys
from dataclasses import dataclass, replace
from math import sqrt
from pathlib import Path
from statistics import mean, variance
from types import ModuleType
from typing import Any

import pytest

import leadersim
from leadersim.errors import UserError
from leadersim.examples import lease, raft, zookeeper
from leadersim.protocol import MS, EmptyStorage, Group, NodeId, ProtocolSpec
from leadersim.testing import RecordingHost
from sim.trace.records import BecameLeader

SEEDS = 100


def name_of(module: ModuleType) -> str:
    """Return the name by which a scenario selects an example."""
    return f"{module.__name__}:SPEC"


@pytest.mark.parametrize("module", [raft, lease, zookeeper])
def test_an_example_imports_only_the_public_api(module: ModuleType) -> None:
    """A user can copy the file, and it does not depend on internals."""
    tree = ast.parse(Path(str(module.__file__)).read_text("utf-8"))
    imported = {str(node.module) for node in ast.walk(tree) if isinstance(node, ast.ImportFrom)}
    imported |= {name.name for node in ast.walk(tree) if isinstance(node, ast.Import) for name in node.names}

    assert imported - sys.stdlib_module_names == {"leadersim.protocol"}


@pytest.mark.parametrize(
    ("scenario", "module"),
    [
        ("02-zookeeper", zookeeper),
        ("03-raft", raft),
        ("04-lease", lease),
        ("06-crashes", raft),
        ("10-fencing", lease),
    ],
)
def test_an_example_meets_the_expectations_of_the_course(scenario: str, module: ModuleType) -> None:
    """The files were written for the full models."""
    assert leadersim.run(scenario, protocol=name_of(module)).verdict.status == "pass"


def test_the_lease_is_acquired_although_replies_are_slower_than_the_polling() -> None:
    """The round trip takes 1.2 s, and a contender asks every second."""
    scenario = {"duration": "5s", "protocol": name_of(lease), "network": {"latency": "600ms"}}

    assert leadersim.run(scenario).metrics["leaderships"] == 1


def test_a_late_grant_does_not_shorten_the_lease() -> None:
    """The second grant answers the earlier request."""
    host = RecordingHost("n1")
    contender = lease.Contender(host, Group(("n1",), ("s1",)), lease.Parameters(), EmptyStorage())
    contender.on_granted("s1", lease.Granted(contender.incarnation, host.now(), token=1))
    assert host.take()

    contender.on_granted("s1", lease.Granted(contender.incarnation, host.now() - MS, token=1))
    assert host.take() == []


def election_times(protocol: dict[str, Any]) -> list[float]:
    """Return the election times in seconds after the leader's machine fails at a random time."""
    scenario = {
        "duration": "16s",
        "protocol": protocol,
        "network": {"latency": {"uniform": ["1ms", "5ms"]}},
        "faults": [{"at": "5s..9s", "power_off": "leader"}],
    }
    times = (leadersim.run(scenario, seed=seed).metrics["election_time"] for seed in range(SEEDS))
    return [float(time or 0) for time in times]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("module", "model", "settings"),
    [
        (
            raft,
            {"name": "raft"},
            {"nodes": 5, "election_timeout": ["1s", "2s"], "heartbeat_interval": "300ms"},
        ),
        (lease, {"name": "lock-server"}, {"ttl": "3s", "poll_interval": "200ms"}),
        # With a long tick, the mean depends on the phase between pings and ticks, which the two do not share.
        (
            zookeeper,
            {"name": "zk-create-watch", "servers": 1},
            {"session_timeout": "4s", "tick_time": "200ms"},
        ),
    ],
    ids=["raft", "lease", "zookeeper"],
)
def test_an_example_elects_as_fast_as_the_full_model(
    module: ModuleType, model: dict[str, Any], settings: dict[str, Any]
) -> None:
    """The means differ by less than three standard errors, and the variances by less than a factor of two."""
    short, full = election_times({"name": name_of(module)} | settings), election_times(model | settings)

    assert abs(mean(short) - mean(full)) < 3 * sqrt((variance(short) + variance(full)) / SEEDS)
    assert 1 / 2 < variance(short) / variance(full) < 2


@pytest.mark.slow
@pytest.mark.parametrize("module", [raft, lease, zookeeper])
def test_the_fuzzer_finds_nothing_in_an_example(module: ModuleType) -> None:
    """A short search passes. The soak searches for longer."""
    assert leadersim.fuzz(name_of(module), cases=100).status == "pass"


@pytest.mark.soak
@pytest.mark.parametrize("module", [raft, lease, zookeeper])
def test_a_long_search_finds_nothing_in_an_example(module: ModuleType) -> None:
    """Other test cases than those of the short search pass too."""
    assert leadersim.fuzz(name_of(module), cases=500, first=100).status == "pass"


# A lease without terms ------------------------------------------------------------------------------


class WithoutTerms(lease.Contender):
    """Reports every renewal with `lead()`, as a lease without fencing tokens would."""

    def deadline(self, reply: lease.Granted) -> int:
        """Return when the lease ends."""
        return reply.asked_at + self.parameters.ttl * 9 // 10

    def on_granted(self, server: NodeId, reply: lease.Granted) -> None:
        """Lead until the deadline."""
        if reply.incarnation == self.incarnation and self.host.now() < self.deadline(reply):
            self.token = reply.token
            self.expiry_timer.set(self.deadline(reply) - self.host.now())
            self.request_timer.set(self.parameters.ttl / 3)
            self.host.lead()


class TimedFromTheReply(WithoutTerms):
    """Has the classic bug of leases: the time for which the reply travelled is not subtracted."""

    def deadline(self, reply: lease.Granted) -> int:
        """Return a time after the lease has ended at the server."""
        return self.host.now() + self.parameters.ttl


def with_contender(contender: type[lease.Contender]) -> ProtocolSpec:
    """Return the example of a lease with another class of contender."""
    role, server = lease.SPEC.roles
    return replace(lease.SPEC, name="no-terms", roles=(replace(role, create=contender), server))


WITHOUT_TERMS, TIMED_FROM_THE_REPLY = with_contender(WithoutTerms), with_contender(TimedFromTheReply)


def test_leaderships_without_a_term_are_numbered() -> None:
    """A renewal does not begin a leadership, and the successor gets the next number."""
    result = leadersim.run("04-lease", protocol=f"{__name__}:WITHOUT_TERMS")
    first, second = (record for record in result.records if type(record) is BecameLeader)

    assert first.term == 1
    assert second.term == 2
    assert first.at_ns < 3500 * MS < second.at_ns  # the scenario's crash


def test_the_numbers_of_leaderships_are_no_fencing_tokens() -> None:
    """The real protocol would not have them, so a store that checked them would be safer than it is."""
    with pytest.raises(UserError, match="fenc"):
        leadersim.run("10-fencing", protocol=f"{__name__}:WITHOUT_TERMS")


@pytest.mark.slow
@pytest.mark.parametrize(("name", "status"), [("WITHOUT_TERMS", "pass"), ("TIMED_FROM_THE_REPLY", "fail")])
def test_a_lease_without_terms_is_fuzzed(name: str, status: str) -> None:
    """The fuzzer leaves out the fenced store, and finds the bug in the variant that has it."""
    assert leadersim.fuzz(f"{__name__}:{name}", cases=100).status == status


# Common mistakes in a first protocol ----------------------------------------------------------------


class NamesAsKeys(lease.Contender):
    """Lists a handler under the name of its class."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.handlers = {"Granted": self.on_granted}  # type: ignore[dict-item]


class WithoutSource(lease.Contender):
    """Has a handler that takes only the message."""

    def on_granted(self, reply: lease.Granted) -> None:  # type: ignore[override]
        """Do nothing."""


class SendsAClass(lease.Contender):
    """Sends a class in place of an instance."""

    def ask(self) -> None:
        """Send it."""
        self.host.send(self.server, lease.Acquire)


class InSeconds(lease.Contender):
    """Sets a timer in seconds."""

    def ask(self) -> None:
        """Ask again after half a nanosecond."""
        self.request_timer.set(0.5)

    start = ask


IN_SECONDS = with_contender(InSeconds)
NAMES_AS_KEYS, WITHOUT_SOURCE, SENDS_A_CLASS = map(with_contender, (NamesAsKeys, WithoutSource, SendsAClass))


@pytest.mark.parametrize(
    ("name", "culprit"),
    [("NAMES_AS_KEYS", "'Granted'"), ("WITHOUT_SOURCE", "on_granted"), ("SENDS_A_CLASS", "class Acquire")],
)
def test_a_message_that_cannot_reach_its_handler_is_the_users_error(name: str, culprit: str) -> None:
    """It is neither ignored nor reported as a bug in leadersim."""
    with pytest.raises(UserError, match=culprit):
        leadersim.run("04-lease", protocol=f"{__name__}:{name}")


def test_a_step_file_finds_these_mistakes_too(tmp_path: Path) -> None:
    """Steps run the processes in another engine."""
    path = tmp_path / "steps.yaml"
    path.write_text(f"protocol: {__name__}:WITHOUT_SOURCE\nsteps: [{{node: n1, timer: request}}]", "utf-8")

    with pytest.raises(UserError, match="on_granted"):
        leadersim.replay(path)


class TupleAsTerm(lease.Contender):
    """Leads under a ballot that is no integer."""

    def ask(self) -> None:
        """Lead at once."""
        self.host.lead((1, self.host.id))  # type: ignore[arg-type]


class UnknownNote(lease.Contender):
    """Reports an event to which nothing listens."""

    def ask(self) -> None:
        """Report it."""
        self.host.note("elected", 1)


class UnknownNoter(lease.Contender):
    """Reports such an event in the faster way."""

    def ask(self) -> None:
        """Report it."""
        self.host.noter("elected")(1)


TUPLE_AS_TERM, UNKNOWN_NOTE, UNKNOWN_NOTER = map(with_contender, (TupleAsTerm, UnknownNote, UnknownNoter))


@pytest.mark.parametrize(
    ("name", "hint"),
    [("TUPLE_AS_TERM", "integer"), ("UNKNOWN_NOTE", "campaigned"), ("UNKNOWN_NOTER", "campaigned")],
)
def test_both_engines_say_what_a_host_expects(name: str, hint: str) -> None:
    """A term is an integer, and a note is of a known kind."""
    protocol = f"{__name__}:{name}"
    with pytest.raises((TypeError, ValueError), match=hint):
        leadersim.run("04-lease", protocol=protocol)

    assert hint in str(
        leadersim.replay({"protocol": protocol, "steps": [{"node": "n1", "timer": "request"}]})
    )


@pytest.mark.slow
def test_a_run_with_timers_in_seconds_is_refused_with_the_unit() -> None:
    """It would need an event in every nanosecond."""
    with pytest.raises(UserError, match="nanoseconds"):
        leadersim.run("04-lease", protocol=f"{__name__}:IN_SECONDS")


def test_a_mistake_in_a_spec_is_raised_where_the_spec_is_made() -> None:
    """The traceback then leads to the user's line."""

    @dataclass(frozen=True)
    class Undeclared:
        ttl: int = 3

    with pytest.raises(TypeError, match=r"Undeclared\.ttl"):
        replace(lease.SPEC, parameters=Undeclared)
    with pytest.raises(TypeError, match="count"):
        replace(lease.SPEC.roles[0], count=1)  # type: ignore[arg-type]
    with pytest.raises(ValueError, match="replica"):
        replace(lease.SPEC.roles[0], name="replica")  # type: ignore[arg-type]


ONE_ROLE_TWICE = replace(lease.SPEC, roles=lease.SPEC.roles[:1] * 2)


def test_two_roles_of_one_name_are_refused() -> None:
    """The nodes of the first would be missing from the group."""
    with pytest.raises(UserError, match="one of each"):
        leadersim.run("04-lease", protocol=f"{__name__}:ONE_ROLE_TWICE")
