"""Each call that depends on the host machine is either simulated deterministically or refused."""

import sys
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._addons.hosted import fork_server
from leadersim._addons.hosted.stdlib import patches
from sim.errors import NotSimulated, UserError
from tests.addons.hosted.asking import ANSWERED, REFUSED
from tests.addons.hosted.support import lock_scenario


def asking(**settings: str) -> dict[str, Any]:
    """Return a scenario with the service that makes these calls."""
    return {
        "warm_up": "0s",
        "name": "questions",
        "description": "One run depends on many answers.",
        "duration": "30s",
        "protocol": {"name": "tests.addons.hosted.asking:SPEC", "nodes": 2, **settings},
    }


def run_afresh(seed: int) -> leadersim.Result:
    """Run in a new fork server, so that this test captures its output."""
    for server in fork_server._servers.values():
        server.close()
    return leadersim.run(asking(), seed=seed, trace="full")


def test_at_least_forty_kinds_of_calls_are_covered() -> None:
    """Guard against the list of calls shrinking."""
    assert len(ANSWERED) + len(REFUSED) >= 40


@pytest.mark.slow
def test_answers_are_the_same_in_another_process(
    capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Real time, hash seed, memory layout, environment and the length of `sys.path` have no effect."""
    outputs, digests = [], []
    for number in range(2):
        monkeypatch.setenv("SOMETHING", "x" * 5000 * number)
        monkeypatch.setenv("PYTHONHASHSEED", str(number))
        monkeypatch.setattr(
            sys, "path", [*sys.path, *("/nowhere/" + "x" * size for size in range(9 * number))]
        )
        digests.append(run_afresh(seed=1).digest)
        outputs.append(capfd.readouterr().err.splitlines())

    assert outputs[0] == outputs[1]
    assert digests[0] == digests[1]
    assert {line.split("  ")[-1].split(" |")[0] for line in outputs[0]} == set(ANSWERED)


@pytest.mark.slow
def test_answers_depend_on_the_seed_and_on_the_node(capfd: pytest.CaptureFixture[str]) -> None:
    """A uuid that all nodes share would hide bugs."""
    for seed in (1, 2):
        run_afresh(seed)
    lines = [line for line in capfd.readouterr().err.splitlines() if "uuid4 |" in line]

    assert len({line.partition("|")[2] for line in lines}) == 4


@pytest.mark.parametrize("question", REFUSED)
def test_refusal_names_call_file_and_line_and_a_way_out(question: str) -> None:
    """The run is aborted even if the service catches the exception."""
    with pytest.raises(NotSimulated, match="is not simulated") as refused:
        leadersim.run(asking(refused=question))

    assert "n1: " in str(refused.value)
    assert "tests/addons/hosted/asking.py:" in str(refused.value)
    assert "\n" not in str(refused.value)
    assert "; " in str(refused.value)


def test_refusal_does_not_name_an_installed_leadersim(monkeypatch: pytest.MonkeyPatch) -> None:
    """An installed leadersim is in site-packages, like the libraries that a service uses."""
    monkeypatch.setattr(patches, "_PACKAGES", (str(Path(patches.__file__).parents[4]),))
    monkeypatch.setattr(patches, "refusals", [])

    with pytest.raises(
        NotSimulated, match=r"called at tests/addons/hosted/test_stdlib_patches.py:\d+ in test"
    ):
        patches.refuse("a question", "do not ask")


HASHING = """
import time
from leadersim import service

class Job:
    pass

def main():
    print("by address:", Job.__hash__ is object.__hash__)
    time.sleep(60)

SPEC = service(main)
"""


@pytest.mark.slow
@pytest.mark.parametrize("module", ["billing_service", "simple_service", "analysis_job"])
def test_no_name_of_a_service_makes_its_objects_hash_by_address(
    module: str, tmp_path: Path, capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """A name that begins like one of our packages, such as `sim`, does not make a module ours."""
    (tmp_path / f"{module}.py").write_text(HASHING)
    monkeypatch.syspath_prepend(tmp_path)

    leadersim.run({"duration": "1s", "protocol": {"name": f"{module}:SPEC", "nodes": 1}}, trace="full")

    assert "by address: False" in capfd.readouterr().err


@pytest.mark.slow
def test_library_whose_sockets_are_in_c_is_refused_by_name(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Such a library would reach the real network, or block on it forever."""
    monkeypatch.setattr(sys, "path", [str(tmp_path), *sys.path])
    (tmp_path / "MySQLdb").mkdir()
    (tmp_path / "MySQLdb" / "__init__.py").write_text("import MySQLdb._mysql\n")
    (tmp_path / "MySQLdb" / "_mysql.py").touch()
    (tmp_path / "with_a_database.py").write_text(
        "import MySQLdb\nfrom tests.addons.hosted.lock import THREAD\n"
    )

    with pytest.raises(UserError, match=r"MySQLdb._mysql is not simulated \(called at .* in C, so use a"):
        leadersim.run(lock_scenario("", []) | {"protocol": {"name": "with_a_database:THREAD"}})
