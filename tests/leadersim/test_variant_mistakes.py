"""A mistake in a variant gets an error, and does not look like a result of the changed rule."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._cli import status
from leadersim.errors import UserError
from leadersim.variants import LeaseContender, RaftServer, ZooKeeperRecipe, variant
from tests.support import program

pytestmark = pytest.mark.usefixtures("forget_specs")


@pytest.fixture
def forget_specs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("protocols.registry._registered", {})


def test_a_misspelt_override_is_refused() -> None:
    with pytest.raises(UserError, match="did you mean election_timeout"):
        type("Mine", (RaftServer,), {"election_timout": lambda self: 1})


@pytest.mark.parametrize(("name", "meant"), [("renwe", "renew"), ("rets", "rest")])
def test_swapped_letters_in_a_short_name_are_refused(name, meant):
    with pytest.raises(UserError, match=f"did you mean {meant}"):
        type("Mine", (LeaseContender,), {name: lambda self: 1})


@pytest.mark.parametrize("name", ["_election_timout", "choose_timeout"])
def test_a_method_of_your_own_is_allowed(name: str) -> None:
    methods = {name: lambda self: 1, "may_campaign": lambda self: True}

    assert variant(type("Mine", (RaftServer,), methods)).variant_of == "raft"


@pytest.mark.parametrize("parent", [RaftServer, LeaseContender, ZooKeeperRecipe])
def test_a_variant_that_overrides_nothing_gets_a_warning(parent: type) -> None:
    with pytest.warns(UserWarning, match="Mine overrides no method"):
        variant(type("Mine", (parent,), {"__doc__": "Renamed.", "_hears_leader": lambda self: False}))


def test_an_override_in_a_mixin_gets_no_warning(recwarn: pytest.WarningsRecorder) -> None:
    mixin = type("Mixin", (), {"may_campaign": lambda self: True})
    variant(type("Mine", (mixin, RaftServer), {}))

    assert not recwarn


def test_a_misspelt_override_in_a_mixin_is_refused():
    mixin = type("Mixin", (), {"on_vote_grantd": lambda self: None})

    with pytest.raises(UserError, match="did you mean on_vote_granted"):
        type("Mine", (mixin, RaftServer), {})


def test_an_override_in_a_mixin_must_return_its_decision():
    mixin = type("Mixin", (), {"may_campaign": lambda self: None})
    forgetful = variant(type("Mine", (mixin, RaftServer), {}))

    with pytest.raises(UserError, match="returned None"):
        leadersim.run("leader-crash", protocol=forgetful)


def test_a_mixin_that_the_parent_hides_overrides_nothing():
    mixin = type("Mixin", (), {"may_campaign": lambda self: True})

    with pytest.warns(UserWarning, match="Mine overrides no method"):
        variant(type("Mine", (RaftServer, mixin), {}))


@pytest.mark.parametrize(
    ("parent", "method", "advice"),
    [
        (RaftServer, "may_vote_for", "True or False"),
        (RaftServer, "election_timeout", "an integer"),
        (LeaseContender, "acquire", "yield from"),
    ],
)
def test_an_override_that_returns_nothing_is_refused(parent: type, method: str, advice: str) -> None:
    forgetful = variant(type("Mine", (parent,), {method: lambda self, *_: None}))

    with pytest.raises(UserError, match=advice):
        leadersim.run({"duration": "5s", "protocol": "raft"}, protocol=forgetful)


@pytest.mark.parametrize(("parent", "method"), [(ZooKeeperRecipe, "confirm"), (LeaseContender, "renew")])
def test_a_generator_that_drops_its_parents_decision_is_refused(parent: type, method: str) -> None:
    def override(self: object, argument: object) -> Iterator[object]:
        yield from getattr(parent, method)(self, argument)

    forgetful = variant(type("Mine", (parent,), {method: override}))

    with pytest.raises(UserError, match="True or False"):
        leadersim.run({"duration": "20s", "protocol": "raft"}, protocol=forgetful)


# These mistakes raise an exception in leadersim's own code, so no frame of the traceback is the user's.


class ReturnsRange(RaftServer):
    def election_timeout(self) -> Any:
        return self.parameters.election_timeout


class LacksArgument(ZooKeeperRecipe):
    def confirm(self) -> Any:  # type: ignore[override]
        yield from ()


RETURNS_RANGE = variant(ReturnsRange)
LACKS_ARGUMENT = variant(LacksArgument)


@pytest.mark.parametrize("name", ["RETURNS_RANGE", "LACKS_ARGUMENT"])
@pytest.mark.parametrize("options", [[], ["--seeds", "2", "--jobs", "1"]])
def test_an_exception_in_our_code_is_blamed_on_the_variant(
    name: str, options: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    assert status(["run", "leader-crash-stop", "--protocol", f"{__name__}:{name}", *options]) == 2

    first, *_, exception, advice = capsys.readouterr().err.splitlines()
    assert first.startswith("Traceback")
    assert exception.startswith("TypeError")
    assert f"your module {__name__}" in advice


@pytest.mark.slow
def test_a_worker_process_blames_the_variant_too(tmp_path: Path) -> None:
    options = ["--protocol", f"{__name__}:RETURNS_RANGE", "--seeds", "4", "--jobs", "2"]
    done = program.leadersim("run", "leader-crash-stop", *options, folder=tmp_path)

    assert done.returncode == 2
    assert "\nTypeError" in done.stderr


def test_an_exception_in_an_example_protocol_is_not_blamed_on_the_user(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("leadersim.examples.raft.Server.reset_election_timer", None)

    assert status(["run", "leader-crash-stop", "--protocol", "leadersim.examples.raft:SPEC"]) == 70


def test_the_fuzzer_keeps_the_counterexample_and_names_the_module() -> None:
    found = leadersim.fuzz(RETURNS_RANGE, cases=1)

    assert found.status == "fail"
    assert f"your module {__name__}" in found.findings[0].fields["message"]


async def coroutine(self, *arguments):
    return False


def generator(self, *arguments):
    yield


async def async_generator(self, *arguments):
    yield


@pytest.mark.parametrize(
    ("parent", "name", "override"),
    [
        (RaftServer, "may_vote_for", coroutine),
        (RaftServer, "may_vote_for", generator),
        (RaftServer, "on_role_change", generator),
        (LeaseContender, "rest", coroutine),
        (LeaseContender, "keep", coroutine),
        (ZooKeeperRecipe, "confirm", async_generator),
    ],
)
def test_an_override_whose_body_would_never_run_is_refused_with_its_line(parent, name, override):
    with pytest.raises(UserError, match=f"mistakes.py:{override.__code__.co_firstlineno}: .* never run"):
        type("Mine", (parent,), {name: override})
