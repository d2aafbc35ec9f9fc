"""Each node is a machine of its own, with a kernel that outlasts pauses and a disk that outlasts crashes."""

import errno
from ast import literal_eval
from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim.errors import NotSimulated
from sim.trace.records import Crashed, LostLeadership, ProcessRaised


def run_program(
    program: str, *faults: dict[str, Any], seed: int = 1, argument: str = "", spec: str = "SPEC", **keys: Any
) -> leadersim.Result:
    """Run a function of `machines.py` on two nodes, which only a fault restarts."""
    protocol = {
        "name": f"tests.addons.hosted.machines:{spec}",
        "nodes": 2,
        "program": program,
        "argument": argument,
    }
    scenario = {"warm_up": "0s", "name": "machines", "description": "Two nodes.", "duration": "40s"}
    return leadersim.run(
        scenario | {"protocol": protocol, "nodes": {"restart": "never"}, "faults": list(faults), **keys},
        seed=seed,
    )


def returned(result: leadersim.Result) -> dict[str, Any]:
    """Return what the program returned on each node, or the name of its exception."""
    return {
        record.node: literal_eval(record.message) if record.exception == "SystemExit" else record.exception
        for record in result.records
        if type(record) is ProcessRaised
    }


@pytest.mark.slow
def test_environment_logging_packages_and_files_belong_to_one_node() -> None:
    """The handler that the module adds on import is there once, although the simulator imports it too."""
    assert returned(run_program("configuration")) == {
        "n1": ({"n1"}, (1, 1, 10, False), 1, True),
        "n2": ({"n2"}, (1, 1, 20, False), 2, True),
    }
    assert not Path("/tmp/owner").exists()


@pytest.mark.parametrize(
    ("fault", "left"),
    [
        ("crash", {"synced": "x", "flushed": "x", "buffered": "", "later": "x"}),
        ("power_off", {"synced": "x", "flushed": "", "buffered": ""}),
    ],
)
def test_a_crash_loses_buffers_and_a_power_failure_what_was_not_synced(
    fault: str, left: dict[str, str]
) -> None:
    """The page cache belongs to the machine."""
    assert returned(run_program("files", {"at": "1s", fault: "n1", "for": "1s"})) == {"n1": left}


def test_fsync_waits_for_the_disk() -> None:
    """The fsync starts at 2 s, and the stall ends at 6 s."""
    stall = {"at": "1s", "disk": {"of": "n1", "stall": True}, "for": "5s"}

    assert returned(run_program("fsync", stall)) == {"n1": 4, "n2": 0}


def test_data_that_arrives_during_a_pause_beats_the_timeout() -> None:
    """poll(2) looks at its descriptors before its timeout. The seed decides what a node resumes with."""
    for seed in range(4):
        result = run_program("data_during_a_pause", {"at": "1s", "pause": "n1", "for": "9s"}, seed=seed)
        assert returned(result)["n1"] == b"x"


@pytest.mark.parametrize(("fault", "seconds"), [("freeze", 4 + 3 * 2), ("pause", None)])
def test_keep_alive_notices_a_frozen_machine_but_not_a_paused_process(
    fault: str, seconds: int | None
) -> None:
    """The time is that of tcp(7)."""
    assert returned(run_program("keep_alive", {"at": "1s", fault: "n2", "for": "20s"})).get("n1") == seconds


def test_what_was_sent_before_an_exit_arrives() -> None:
    """The kernel retransmits it."""
    for seed in range(3):
        assert returned(run_program("last_words", seed=seed, network={"loss": "5%"})) == {"n1": 20, "n2": 20}


def test_other_nodes_cannot_reach_the_loopback_interface() -> None:
    """A health endpoint on 127.0.0.1 is a common mistake."""
    assert returned(run_program("loopback"))["n1"] == [0, errno.ECONNREFUSED]


def test_a_node_describes_itself_and_not_this_computer() -> None:
    """In cgroups(7), "0::/" is the root of the unified hierarchy. A reboot changes only the boot id."""
    first = returned(run_program("probing"))
    rebooted = returned(run_program("probing", {"at": "1s", "power_off": "n1", "for": "1s"}))["n1"]

    assert (first["n1"]["markers"], first["n1"]["cgroups"], first["n1"]["own link"]) == ([], {"0::/\n"}, True)
    assert len(first["n1"]["processors"]) == 1
    assert {name for name in rebooted if rebooted[name] != first["n1"][name]} == {"boot"}
    assert {name for name in rebooted if first["n2"][name] != first["n1"][name]} == {"boot", "machine"}


def test_a_library_can_study_its_own_process() -> None:
    assert returned(run_program("locking_a_file")) == {"n1": True, "n2": True}


def test_an_import_that_needs_an_unknown_file_is_refused(tmp_path: Path) -> None:
    """One that copes without the file goes on."""
    (tmp_path / "needy.py").write_text("open('/proc/uptime')")
    (tmp_path / "modest.py").write_text("try: open('/proc/uptime')\nexcept FileNotFoundError: pass")

    assert returned(run_program("importing", argument=f"modest {tmp_path}"))["n1"] is None
    with pytest.raises(NotSimulated, match="/proc/uptime"):
        run_program("importing", argument=f"needy {tmp_path}")


@pytest.mark.parametrize(
    ("code", "refused"),
    [
        ("import pyarrow.parquet", "pyarrow._parquet"),
        ("import mmap\nmmap.mmap(-1, 1).flush()", "mmap.flush"),
        ("import os\nos.open('state', os.O_CREAT | os.O_WRONLY | os.O_SYNC)", "O_SYNC"),
        ("import os\nos.pwritev(1, [], 0)", "pwritev"),
    ],
)
@pytest.mark.slow
def test_writes_that_would_bypass_the_simulated_disk_are_refused(
    code: str, refused: str, tmp_path: Path
) -> None:
    (tmp_path / "bypassing.py").write_text(code)

    with pytest.raises(NotSimulated, match=refused):
        run_program("importing", argument=f"bypassing {tmp_path}")


def test_sendmsg_sends_a_datagram_to_its_address(tmp_path: Path) -> None:
    (tmp_path / "gathering.py").write_text(
        "import socket\n"
        "udp = socket.socket(type=socket.SOCK_DGRAM)\n"
        "udp.bind(('', 7000))\n"
        "assert udp.sendmsg([b'a', b'b'], [], 0, ('n1', 7000)) == 2\n"
    )

    assert returned(run_program("importing", argument=f"gathering {tmp_path}"))["n1"] is None


def test_a_package_with_an_extension_module_at_any_depth_is_loaded_once(tmp_path: Path) -> None:
    """That of cryptography lies two folders deep, and rejects the classes of a second copy of the package."""
    for package, folder in ("compiled", "hazmat/bindings"), ("pure", ".venv/lib"):
        (tmp_path / package / folder).mkdir(parents=True)
        (tmp_path / package / folder / "_rust.abi3.so").touch()
        (tmp_path / package / "__init__.py").write_text("users = []")

    assert sorted(returned(run_program("counting_users", argument=f"compiled {tmp_path}")).values()) == [1, 2]
    assert sorted(returned(run_program("counting_users", argument=f"pure {tmp_path}")).values()) == [1, 1]


@pytest.mark.parametrize("how", ["blocking", "half-closed", "streams"])
@pytest.mark.parametrize(
    "loss", [{"lose": "request"}, {"lose": "reply"}, {"lose": "reply", "isolate_for": "1s"}], ids=str
)
def test_a_loss_is_a_reset_although_the_server_closes_the_connection(how: str, loss: dict[str, str]) -> None:
    """TCP delivers FIN only after all data, so a clean end of file would mean that there was no reply."""
    fault = {"when": {"event": "request_sent", "request": "hello", "nth": 1}, **loss}
    outcomes = returned(run_program("asking_once", fault, argument=how, spec="WITH_ECHO"))

    assert set(outcomes.values()) == {"ConnectionResetError", b"hello"}


@pytest.mark.parametrize("host", ["api", "kubernetes.default", "kubernetes.default.svc.cluster.local"])
def test_kubernetes_has_its_usual_names_and_ports(host: str) -> None:
    result = run_program("connecting", argument=f"{host} 443 6443 8080", spec="WITH_KUBERNETES")

    assert returned(result) == {"n1": None, "n2": None}


@pytest.mark.slow
def test_programs_start_when_an_ensemble_serves() -> None:
    zookeeper = run_program("connecting", argument="zookeeper 2181", spec="WITH_ZOOKEEPER")

    assert returned(zookeeper) == {"n1": None, "n2": None}
    assert returned(run_program("asking_etcd", spec="WITH_ETCD")) == {"n1": True, "n2": True}


def test_programs_meet_an_ensemble_that_a_fault_keeps_from_serving() -> None:
    result = run_program("asking_etcd", {"at": "0s", "crash": ["s2", "s3"]}, spec="WITH_ETCD")

    assert returned(result) == {"n1": False, "n2": False}


def test_a_failed_run_shows_a_few_logged_errors_once_each_and_escaped() -> None:
    result = run_program("logging_errors")
    logged = [each.fields for each in result.verdict.findings if each.code == "error-logged"]

    assert [each["pattern"] for each in logged[:2]] == ["TypeError", "IndexError"]
    assert [each["message"].split()[:2] for each in logged[2:]] == [["attempt", "0"]]
    assert all(each["nodes"] == ["n1", "n2"] for each in logged)
    assert "[2J" in str(result)
    assert "\x1b" not in str(result)


def test_a_run_that_passes_shows_no_logged_errors() -> None:
    verdict = run_program("logging_errors", argument="leads").verdict

    assert verdict.ok
    assert "error-logged" not in {finding.code for finding in verdict.findings}


def test_tls_connects_and_encrypts_nothing() -> None:
    """The server is a plain one."""
    assert returned(run_program("tls")) == {"n1": (b"one", b"two")}


def test_a_process_that_ignores_sigterm_is_killed_after_the_grace_period() -> None:
    """A kubelet does the same."""
    result = run_program("ignoring_sigterm", {"at": "1s", "stop": "n1", "grace_period": "5s"})

    assert [record.at_ns for record in result.records if type(record) is Crashed] == [6 * 10**9]


def test_a_boolean_that_depends_on_the_clock_ends_on_time() -> None:
    """The leadership ends on time even during a pause, before the successor begins one millisecond later."""
    result = run_program("looking_at_the_clock", {"at": "1s", "pause": "n1", "for": "9s"})
    ends = [record.at_ns / 1e9 for record in result.records if type(record) is LostLeadership]

    assert ends == pytest.approx([3, 6], abs=0.015)
    assert not result.violations


@pytest.mark.parametrize("faults", [[], [{"at": "5s", "crash": "n1"}]], ids=["run ends", "process ends"])
def test_uncaught_exceptions_are_found_in_threads_tasks_and_pools(faults: list[dict[str, Any]]) -> None:
    """Only built-in ones other than OSError are violations."""
    result = run_program("raising", *faults)
    found = [record for record in result.records if type(record) is ProcessRaised and record.node == "n1"]

    assert sorted((record.exception, record.message, record.fatal) for record in found) == [
        ("ConnectionError", "of the network", False),
        ("IndexError", "in a thread", True),
        ("KeyError", "'held'", True),
        ("TypeError", "in a callback", True),
        ("ValueError", "in a pool", True),
        ("ZeroDivisionError", "in a group", True),
        ("click.exceptions.UsageError", "of a library", False),
    ]
    assert all(record.traceback.endswith("in fail\n    raise error\n") for record in found)
    assert [violation.property for violation in result.violations] == ["uncaught_exception"] * 5


@pytest.mark.parametrize("module", ["trio", "gevent"])
def test_other_event_loops_are_refused(module: str) -> None:
    """The refusal names the line that imports the library."""
    with pytest.raises(
        NotSimulated, match=rf"^n1: {module} is not simulated \(called at .*machines.py:\d+.*; "
    ):
        run_program("importing", argument=module)


def test_redis_forgets_the_blocking_command_of_a_killed_client() -> None:
    """The element stays in the list. CLIENT LIST shows the addresses, which RQ needs."""
    protocol = {
        "name": "tests.addons.hosted.machines:WITH_REDIS",
        "nodes": 2,
        "program": "blocked_in_redis",
    }
    scenario = {
        "warm_up": "0s",
        "name": "redis",
        "description": "Two nodes.",
        "duration": "5s",
        "protocol": protocol,
    }
    result = leadersim.run(
        scenario | {"nodes": {"restart": "never"}, "faults": [{"at": "1s", "crash": "n1"}]}
    )

    assert returned(result) == {"n2": (1, ["10.0.0.2"])}


def test_writes_are_counted_however_the_function_was_imported() -> None:
    """`from colorsys import ...` runs after the function has been wrapped. A wrong name is refused."""
    scenario = {"warm_up": "0s", "name": "writes", "description": "One node.", "duration": "5s"}
    protocol = {"name": "tests.addons.hosted.machines:WRITING", "nodes": 1, "program": "writing"}

    assert leadersim.run(scenario | {"protocol": protocol}).writes_accepted == 3
    with pytest.raises(NotSimulated, match="writes: colorsys:nothing does not exist"):
        leadersim.run(scenario | {"protocol": protocol | {"name": "tests.addons.hosted.machines:MISSPELT"}})


def test_redis_serves_the_client_that_has_been_blocked_longest() -> None:
    """The documentation of BLPOP promises this order. Any other would depend on memory addresses."""
    protocol = {
        "name": "tests.addons.hosted.machines:WITH_REDIS",
        "nodes": 1,
        "program": "queueing_in_redis",
    }
    scenario = {"warm_up": "0s", "name": "redis", "description": "One node.", "duration": "5s"}
    result = leadersim.run(scenario | {"protocol": protocol, "nodes": {"restart": "never"}})

    assert returned(result) == {"n1": [0, 1, 2]}
