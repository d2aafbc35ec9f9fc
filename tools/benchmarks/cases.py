"""The benchmarks of runs, sweeps and searches, and the list of all benchmarks."""

import cProfile
import gc
import json
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import time
import tracemalloc
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from importlib.util import find_spec
from pathlib import Path
from threading import Thread
from typing import Any
from unittest.mock import patch

import leadersim
from leadersim._fuzz.budget import SearchLimits
from leadersim._fuzz.families import FuzzTarget
from leadersim._fuzz.search import FuzzSearch, FuzzStats
from leadersim._play.playground import open_source
from leadersim._play.server import PlayServer
from leadersim._run.loading import from_dict
from leadersim._sweep.running import PACKED_RUNS_MIN
from sim.cluster.topology import Topology
from sim.kernel import run_limits
from sim.run import simulate
from tests.e2e.conftest import CHROMIUM, FLAGS
from tests.support.scenarios import LONG_LEADER_CRASH
from tools.benchmarks import large_sweep
from tools.benchmarks.earlier_releases import earlier_releases
from tools.benchmarks.interfaces import interfaces
from tools.benchmarks.many_workers import ModelledPool
from tools.benchmarks.measuring import (
    Measurement,
    Turns,
    count,
    cpu_of_children,
    cpu_ratio,
    cpu_with_fork_servers,
)
from tools.benchmarks.peers import peers


def scenario(duration: str, rate: str | None = None, raft: Sequence[str] = (), **more: Any) -> dict[str, Any]:
    """Return five servers of Raft with latency and 1 % loss; `raft` names its switches that are on."""
    found: dict[str, Any] = {
        "schema": 3,
        "warm_up": "0s",
        "name": "benchmark",
        "description": "Five nodes of Raft for measuring the simulator.",
        "duration": duration,
        "protocol": {"name": "raft", "nodes": 5, **dict.fromkeys(raft, True)},
        "network": {"latency": {"uniform": ["1ms", "5ms"]}, "loss": "1%"},
    }
    if rate is not None:
        found["workload"] = {"name": "database-primary", "rate": rate}
    return found | more


def crash_trial(**more: Any) -> dict[str, Any]:
    """Return a trial of two simulated seconds in which the leader is killed after one."""
    return scenario("2s", faults=[{"at": "1s", "crash": "leader"}], **more)


def _ten_trials() -> Callable[[], object]:
    """Return the work of ten crash trials, as a yardstick for other CPU times."""
    trial = from_dict(crash_trial())
    return lambda: [simulate(trial, seed) for seed in range(10)]


def ready(document: Mapping[str, Any]) -> Topology:
    """Return a scenario, ready to run."""
    return Topology(from_dict(document))


# Runs ----------------------------------------------------------------------------------------------


def raft_switches(rounds: int) -> Iterator[Measurement]:
    """Raft with PreVote and CheckQuorum against plain Raft, at 100 writes a second."""
    plain = from_dict(scenario("20s", "100/s"))
    with_switches = from_dict(scenario("20s", "100/s", ("pre_vote", "check_quorum")))
    timings = Turns(
        {"plain": partial(simulate, plain, 1), "switches": partial(simulate, with_switches, 1)}, rounds
    )
    ratio = timings.ratio("switches", "plain")
    yield cpu_ratio("pre-vote and CheckQuorum / without, 100 writes/s", ratio, baseline=1.02)


def demo_events(rounds: int) -> Iterator[Measurement]:
    """The events of the runs of `make demo`. They grow if a run starts too early or ends too late."""
    before = run_limits.events()
    runs = leadersim.compare("comparison", ["raft", "lease", "zookeeper"], seeds=15, jobs=1).runs
    events = run_limits.events() - before
    yield count("events in a run of the demo", events / len(runs), baseline=5_280)


def calls(rounds: int) -> Iterator[Measurement]:
    """Function calls of a simulation and of its verdict. Unlike times, they do not depend on the load."""
    kubernetes = scenario(
        "120s",
        protocol="kubernetes",
        network={"latency": {"uniform": ["1ms", "5ms"]}},
        workload={"name": "external-store", "rate": "1/s"},
        faults=[{"at": "60s..62s", "crash": "leader"}],  # a fixed time would add a run at another phase
    )
    simulation, verdict = _count_calls(crash_trial())
    yield count("calls to simulate a crash trial of Raft", simulation, baseline=13_220)
    yield count("calls for its verdict (Raft)", verdict, baseline=4_065)
    simulation, verdict = _count_calls(kubernetes)
    yield count("calls to simulate two minutes of Kubernetes", simulation, baseline=60_870)
    yield count("calls for its verdict (Kubernetes)", verdict, baseline=3_664)


def _count_calls(document: Mapping[str, Any]) -> tuple[float, float]:
    """Return the mean calls of a simulation and of its verdict, including those of built-in functions."""
    seeds = 10
    loaded = from_dict(document)
    _ = leadersim.run(loaded, seed=seeds).verdict  # what is imported and cached once does not count
    with cProfile.Profile() as simulations:
        results = [leadersim.run(loaded, seed=seed) for seed in range(seeds)]
    with cProfile.Profile() as verdicts:
        for result in results:
            _ = result.verdict
    return _sum_calls(simulations) / seeds, _sum_calls(verdicts) / seeds


def _sum_calls(profile: cProfile.Profile) -> int:
    # `pstats` would merge the generated methods of all dataclasses, and count only one of them.
    return sum(entry.callcount for entry in profile.getstats())


def services(rounds: int) -> Iterator[Measurement]:
    """Ten minutes without traffic: three servers and three clients of each service, against three of Raft."""
    protocols: dict[str, dict[str, Any]] = {
        "Raft": {"name": "raft", "heartbeat_interval": "100ms", "election_timeout": ["1s", "2s"]},
        "etcd's Raft": {"name": "etcd-cluster", "preset": "etcd-3.5"},
        "etcd": {"name": "etcd", "preset": "etcd-3.5", "servers": 3},
        "ZooKeeper": {"name": "zookeeper", "servers": 3},
    }
    network = {"latency": {"uniform": ["1ms", "5ms"]}}
    layouts = {
        name: ready(scenario("600s", protocol={"nodes": 3, **protocol}, network=network))
        for name, protocol in protocols.items()
    }
    timings = Turns(
        {name: partial(simulate, layout.scenario, 1, "off") for name, layout in layouts.items()}, rounds
    )
    # The members of etcd-cluster use TCP, which acknowledges every message.
    for name, baseline in ("etcd's Raft", 5.2), ("etcd", 1.8), ("ZooKeeper", 0.8):
        yield cpu_ratio(f"idle {name} / idle Raft", timings.ratio(name, "Raft"), baseline)


def memory(rounds: int) -> Iterator[Measurement]:
    """What each further write adds to the peak memory of a run at level `digest`."""
    further_writes = (300 - 30) * 100
    further_bytes = _peak("300s") - _peak("30s")
    yield count("memory for each write, bytes", further_bytes / further_writes, baseline=24.0)


def _peak(duration: str) -> int:
    layout = ready(scenario(duration, "100/s"))
    simulate(ready(scenario("1s", "100/s")).scenario, 1)  # what is loaded and cached once does not count
    return _trace_peak(partial(simulate, layout.scenario, 1))


def _trace_peak(work: Callable[[], object]) -> int:
    """Return the most bytes that `work` has allocated at any one time."""
    gc.collect()  # empties the free lists, whose objects a run would reuse without being charged for them
    tracemalloc.start()
    work()
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    return peak


def command_line(rounds: int) -> Iterator[Measurement]:
    """CPU time of `leadersim --help`, a short run and a long one, against starting Python and importing."""
    commands = {
        "python": ("-c", "pass"),
        "libraries": ("-c", "import click, numpy, pydantic.main, rich.console, simpy, yaml"),
        "help": ("-m", "leadersim", "--help"),
        "short": ("-m", "leadersim", "run", "leader-crash", "--seed", "1"),
        "long": ("-m", "leadersim", "run", str(LONG_LEADER_CRASH), "--seed", "1"),
    }
    turns = Turns(
        {name: partial(_python, *words) for name, words in commands.items()}, rounds, cpu_of_children
    )
    yield cpu_ratio("leadersim --help / starting Python", turns.ratio("help", "python"), baseline=6.7)
    yield cpu_ratio(
        "run leader-crash / importing its libraries", turns.ratio("short", "libraries"), baseline=2.2
    )
    yield Measurement("run leader-crash-30s / importing its libraries", turns.ratio("long", "libraries"))


def check(rounds: int) -> Iterator[Measurement]:
    """CPU time and memory of `leadersim check` on the defaults of four systems, against a run."""
    run = partial(_python, "-m", "leadersim", "run", "leader-crash", "--seed", "1")
    run_s = Turns({"run": run}, rounds, cpu_of_children).median("run")
    files = {
        "etcd.conf.yml": "heartbeat-interval: 100\nelection-timeout: 1000",
        "kubernetes.yaml": "kind: ControllerManagerConfig\n"
        "leaderElection: {leaderElect: true, leaseDuration: 15s, renewDeadline: 10s, retryPeriod: 2s}",
        "zoo.cfg": "tickTime=2000\ninitLimit=10\nsyncLimit=5\nserver.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2",
        "consul.hcl": "server = true",
    }
    baselines = {"etcd.conf.yml": 7.1, "kubernetes.yaml": 7.8, "zoo.cfg": 3.6, "consul.hcl": 11.6}
    with tempfile.TemporaryDirectory() as folder, patch.dict(os.environ, LEADERSIM_CACHE_DIR=folder):
        for name, text in files.items():
            Path(folder, name).write_text(text)
            before_s = cpu_of_children()
            _python("-m", "leadersim", "check", str(Path(folder, name)), "--members", "3", "--jobs", "1")
            ratio = (cpu_of_children() - before_s) / run_s
            yield cpu_ratio(f"check {name} / run leader-crash", ratio, baseline=baselines[name])
    peak_mb = resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss / 1024
    yield Measurement("largest child process so far, MB", peak_mb)


def _python(*arguments: str) -> None:
    subprocess.run([sys.executable, *arguments], check=True, stdout=subprocess.DEVNULL)


# Large runs ----------------------------------------------------------------------------------------

_CRASH = {"at": "2s", "crash": "leader"}


def _large_run(
    duration_s: int, *faults: object, name: str = "raft", nodes: int = 3, timeout: str = "4s"
) -> dict[str, Any]:
    """Return a scenario with a warm-up and without packet loss. `name` is that of its protocol."""
    protocol, network = {"name": name, "nodes": nodes, "timeout": timeout}, {"latency": "1ms..5ms"}
    return scenario(f"{duration_s}s", protocol=protocol, network=network, faults=[*faults], warm_up="auto")


def measure_growth(
    what: str, make: Callable[[int], dict[str, Any]], size: int, baseline: float
) -> Iterator[Measurement]:
    """Compare the cost of an event at a size and at a quarter of it, from the scenario to the screen.

    The ratio is 1 if the work grows like the events, and near 4 if it grows with their square. `baseline` is
    that of the function calls. They miss the work inside a built-in function such as `sorted`, so the CPU
    time is compared too.
    """
    large = partial(_run_and_describe, make(size))
    small = partial(_run_and_describe, make(size // 4))
    # Only a large run ends with a full garbage collection, which must not be charged for the objects of the
    # other benchmarks and their libraries.
    gc.collect()
    gc.freeze()
    turns = Turns({"large": large, "small": small}, rounds=1)
    gc.unfreeze()

    large_calls, large_events = _count_calls_and_events(large)
    small_calls, small_events = _count_calls_and_events(small)
    event_growth = large_events / small_events
    sizes = f"{size:,} / {size // 4:,} {what}"
    yield count(f"calls per event, {sizes}", large_calls / small_calls / event_growth, baseline)
    yield cpu_ratio(f"CPU per event, {sizes}", turns.ratio("large", "small") / event_growth, baseline=1.3)


def _run_and_describe(document: Mapping[str, Any]) -> str:
    return str(leadersim.run(document))


def _count_calls_and_events(work: Callable[[], object]) -> tuple[int, int]:
    before = run_limits.events()
    with cProfile.Profile() as profile:
        work()
    return _sum_calls(profile), run_limits.events() - before


def many_faults(rounds: int) -> Iterator[Measurement]:
    """A fault deposes the leader every 20 s. The analysis must find the cause of each change."""

    def make(fault: dict[str, Any], occurrences: int) -> dict[str, Any]:
        return _large_run(20 * occurrences, {"every": "20s", "for": "10s", **fault})

    slow_links = {"degrade": {"from": "leader", "latency": "9s"}}
    yield from measure_growth("slow leaders", partial(make, slow_links), 2000, baseline=1.09)
    yield from measure_growth("isolated leaders", partial(make, {"isolate": "leader"}), 2000, baseline=1.09)


def many_requests(rounds: int) -> Iterator[Measurement]:
    """The leader crashes under a high rate of writes, or early in a long run."""

    def make(duration_s: int, rate: int) -> dict[str, Any]:
        crash = _large_run(duration_s, {"at": "1.5s", "crash": "leader"}, timeout="600ms")
        return crash | {"warm_up": "0s", "workload": {"name": "database-primary", "rate": f"{rate}/s"}}

    yield from measure_growth("writes a second", partial(make, 3), 4000, baseline=0.96)
    yield from measure_growth("seconds", partial(make, rate=10), 2000, baseline=1)


def make_cluster(protocol: str, fault: object, nodes: int) -> dict[str, Any]:
    """Return a scenario of 15 s in which one fault strikes a cluster of this size."""
    return _large_run(15, fault, name=protocol, nodes=nodes)


def many_nodes(rounds: int) -> Iterator[Measurement]:
    """The leader of a large cluster fails, or nearly half of its nodes do."""
    for protocol, baseline in ("raft", 1.46), ("lease", 1.03), ("zookeeper", 1.15):
        crashed = partial(make_cluster, protocol, _CRASH)
        yield from measure_growth(f"nodes of {protocol}", crashed, 1000, baseline)
    isolated = partial(make_cluster, "raft", {"at": "2s", "isolate": "leader"})
    yield from measure_growth("nodes, one is isolated", isolated, 1000, baseline=1.44)
    minority = partial(make_cluster, "raft", {"at": "2s", "crash": "minority", "for": "5s"})
    yield from measure_growth("nodes, a minority crashes", minority, 200, baseline=1.04)


def memory_of_many_nodes(rounds: int) -> Iterator[Measurement]:
    """The most memory that Python's objects take during a failover among 1,000 nodes."""
    for protocol, baseline in ("raft", 49.4), ("lease", 35.0), ("zookeeper", 49.1):
        _run_and_describe(make_cluster(protocol, _CRASH, nodes=3))  # imports do not count
        peak = _trace_peak(partial(_run_and_describe, make_cluster(protocol, _CRASH, nodes=1000)))
        yield count(f"memory for 1,000 nodes of {protocol}, MB", peak / 1e6, baseline)


# The page ------------------------------------------------------------------------------------------

_FOLLOWED = """() => {
  const main = document.querySelector('main');
  let moved = 0;
  window.found = [];
  addEventListener('pointermove', (e) => { moved = e.timeStamp; }, true);
  const painted = () => requestAnimationFrame(() => setTimeout(() => found.push(performance.now() - moved)));
  const drawn = new MutationObserver(() => main.dataset.digest && painted());
  drawn.observe(main, { attributeFilter: ['data-digest'] });
}"""


def drags(rounds: int) -> Iterator[Measurement]:
    """A fault is dragged in `leadersim play`, a run of 60 s with five nodes: when the lanes have followed."""
    playground = open_source("five-nodes-and-a-store")
    setup = playground.start()["setup"]
    setups = iter([{**setup, "seed": seed} for seed in range(rounds + 1)])  # the page keeps its last run
    run = Turns({"run": lambda: playground.draw(next(setups)), "trials": _ten_trials()}, rounds)
    yield cpu_ratio(
        "run and drawing for the page / crash trial", run.ratio("run", "trials") * 10, baseline=18
    )
    if find_spec("playwright") is None or CHROMIUM is None:
        print("drags: left out, there is no browser (make -C page browser)", file=sys.stderr)
        return
    from playwright.sync_api import sync_playwright

    with PlayServer(lambda: playground, "token") as server, sync_playwright() as playwright:
        Thread(target=server.serve_forever, daemon=True).start()
        page = playwright.chromium.launch(executable_path=CHROMIUM, args=FLAGS).new_page()
        page.goto(f"{server.address}#seed=1&partition=leader@12:18&token=token")
        box = page.locator(".frame").bounding_box()
        assert box is not None
        x, y = box["x"] + 20, box["y"] + 10
        page.mouse.move(x, y)
        page.mouse.down()
        page.evaluate(_FOLLOWED)
        for step in range(1, 51):
            page.mouse.move(x + 3 * step, y)
            while page.evaluate("found.length") < step:
                time.sleep(0.01)
        took = statistics.median(page.evaluate("found"))
        server.shutdown()
    yield Measurement("from drag to redraw / run and drawing", took / 1000 / run.median("run"))


# Sweeps --------------------------------------------------------------------------------------------


def sweep(rounds: int) -> Iterator[Measurement]:
    """A sweep in one process, against a loop of runs that asks each for its verdict and all its metrics."""
    runs, trial = 300, from_dict(crash_trial())

    def loop() -> None:
        for seed in range(runs):
            result = leadersim.run(trial, seed=seed)
            _ = result.verdict, dict(result.metrics)

    timings = Turns({"loop": loop, "sweep": lambda: _sweep(runs)}, rounds)
    yield cpu_ratio("sweep on one core / plain loop", timings.ratio("sweep", "loop"), baseline=0.91)


def _sweep(runs: int, jobs: int = 1, **more: Any) -> None:
    assert len(leadersim.sweep(crash_trial(), seeds=range(runs), jobs=jobs, **more).runs) == runs


def sweep_on_two_cores(rounds: int) -> Iterator[Measurement]:
    """Two processes against one, and with the sweep's files against without. It needs two free cores."""

    def save() -> None:
        with tempfile.TemporaryDirectory() as folder:
            _sweep(2000, jobs=2, out=Path(folder) / "sweep")

    variants = {"one": lambda: _sweep(2000), "two": lambda: _sweep(2000, jobs=2), "saved": save}
    timings = Turns(variants, min(rounds, 3), time.perf_counter)
    yield Measurement("sweep on one core / on two", timings.ratio("one", "two"))
    yield Measurement("sweep on two cores, saved / not saved", timings.ratio("saved", "two"))


def analysis(rounds: int) -> Iterator[Measurement]:
    """All tables and summaries of a sweep with a million rows, against reading its files with pyarrow."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        large_sweep.write(folder)
        variants = {
            "read": partial(large_sweep.read, folder),
            "analyse": partial(large_sweep.analyse, folder),
        }
        timings = Turns(variants, min(rounds, 3), time.process_time)
    yield cpu_ratio("analysing a million rows / reading them", timings.ratio("analyse", "read"), baseline=5.3)
    peak_mb = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    yield Measurement("memory of this process so far, MB", peak_mb)


def collecting(rounds: int) -> Iterator[Measurement]:
    """What each further run costs the process that calls `leadersim.sweep` and prints the result."""
    if sys.platform != "linux":
        print("collecting: left out, it reads the peak memory from Linux's /proc", file=sys.stderr)
        return
    yield from _measure_collecting("collecting", is_saved=False, baseline_percent=0.5)
    yield from _measure_collecting("collecting and saving", is_saved=True, baseline_percent=1.1)


def _measure_collecting(what: str, is_saved: bool, baseline_percent: float) -> Iterator[Measurement]:
    """Compare a large sweep with a small one, so that fixed costs such as imports cancel out."""
    further_runs = 20_000
    small = _collect(PACKED_RUNS_MIN, is_saved)
    large = _collect(PACKED_RUNS_MIN + further_runs, is_saved)
    added = {name: large[name] - small[name] for name in large}
    memory_kb = added["peak_bytes"] / further_runs / 1000
    cpu_percent = 100 * added["own_s"] / added["workers_s"]
    yield count(f"{what}, peak kB for each run", memory_kb, baseline=2.2)
    yield cpu_ratio(f"{what}, % of the workers' CPU time", cpu_percent, baseline_percent)
    if is_saved:
        reading_percent = 100 * added["reading_s"] / added["workers_s"]
        yield Measurement("reading that sweep, % of the workers' CPU time", reading_percent)


def _collect(runs: int, is_saved: bool) -> dict[str, float]:
    command = [sys.executable, "-m", "tools.benchmarks.collecting", str(runs)]
    with tempfile.TemporaryDirectory() as folder:
        if is_saved:
            command.append(folder)
        return dict(json.loads(subprocess.check_output(command)))


def sweep_on_dask(rounds: int) -> Iterator[Measurement]:
    """Two single-threaded Dask workers of this machine against two processes, on wall time."""
    if find_spec("distributed") is None:
        print("sweep_on_dask: left out, the extra `cluster` is not installed", file=sys.stderr)
        return
    with _dask(workers=2) as scheduler:
        variants = {
            "processes": lambda: _sweep(2000, jobs=2),
            "dask": lambda: _sweep(2000, scheduler=scheduler),
        }
        timings = Turns(variants, min(rounds, 3), time.perf_counter)
    yield Measurement("sweep on two Dask workers / two processes", timings.ratio("dask", "processes"))


@contextmanager
def _dask(workers: int) -> Iterator[str]:
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "scheduler.json"
        started: list[subprocess.Popen[Any]] = []

        def start(*command: str) -> None:
            dask = [sys.executable, "-m", "dask", *command]
            started.append(subprocess.Popen(dask, stderr=subprocess.DEVNULL, stdout=subprocess.DEVNULL))

        place = ("--scheduler-file", str(file), "--no-dashboard")
        start("scheduler", *place, "--host", "127.0.0.1", "--port", "0")
        while not file.exists():
            time.sleep(0.1)
        for number in range(workers):
            start("worker", *place, "--nthreads", "1", "--local-directory", f"{folder}/{number}")
        try:
            yield str(file)
        finally:
            for process in started:
                process.terminate()
                process.wait()


# Hosted services -----------------------------------------------------------------------------------


def hosted(rounds: int) -> Iterator[Measurement]:
    """The fixed cost of a hosted run."""
    idle = from_dict(scenario("2s", protocol={"name": "tools.benchmarks.programs:IDLE", "nodes": 5}))
    variants = {"idle": lambda: [simulate(idle, seed) for seed in range(10)], "raft": _ten_trials()}
    turns = Turns(variants, rounds, cpu_with_fork_servers)
    yield Measurement("hosted run that does nothing / crash trial of Raft", turns.ratio("idle", "raft"))


def hosted_libraries(rounds: int) -> Iterator[Measurement]:
    """Three copies of a service that uses a real library, whose leader crashes: a short run and a long."""

    def runs(module: str, duration: str, seeds: int) -> Callable[[], object]:
        protocol, crash = (
            {"name": f"validation.gallery.hardened.{module}:SPEC"},
            {"at": "5s", "crash": "leader"},
        )
        loaded = from_dict(scenario(duration, protocol=protocol, faults=[crash]))
        return lambda: [simulate(loaded, seed) for seed in range(seeds)]

    for library, module in ("kazoo", "kazoo_election"), ("redis-py", "redis_threads"):
        variants = {"short": runs(module, "30s", 10), "long": runs(module, "10min", 1), "raft": _ten_trials()}
        turns = Turns(variants, rounds, cpu_with_fork_servers)
        yield Measurement(f"hosted {library}, 30 s / crash trial", turns.ratio("short", "raft"))
        yield Measurement(f"hosted {library}, 10 min / crash trial", 10 * turns.ratio("long", "raft"))


def fuzzing(rounds: int) -> Iterator[Measurement]:
    """What a search spends on each election. Its cases differ widely, so it needs many."""
    trial_s = Turns({"trials": _ten_trials()}, rounds).median("trials") / 10
    for protocol in "lease", "etcd", "zookeeper", "raft":
        stats = leadersim.fuzz(protocol, seconds=2 * rounds, jobs=1).stats
        yield Measurement(
            f"fuzz {protocol}, one election / crash trial", stats.cpu_s / stats.elections / trial_s
        )


def fuzzing_on_many_cores(rounds: int) -> Iterator[Measurement]:
    """The speed-up of the default search of Raft, calculated from the CPU time of its test cases."""
    pool = ModelledPool(64)
    FuzzSearch(FuzzTarget("raft"), 0, FuzzStats()).run(SearchLimits(), pool)
    yield cpu_ratio("fuzz raft on 64 modelled workers / on one", 1 / pool.speed_up, baseline=0.06)


CASES: tuple[Callable[[int], Iterator[Measurement]], ...] = (
    interfaces, peers, earlier_releases,
    calls, demo_events, raft_switches, services, hosted, hosted_libraries, memory, command_line,
    check, memory_of_many_nodes, many_nodes, many_faults, many_requests,
    fuzzing, fuzzing_on_many_cores, drags, sweep, sweep_on_two_cores, collecting, sweep_on_dask, analysis,
)  # fmt: skip
