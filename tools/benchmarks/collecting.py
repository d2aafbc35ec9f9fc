"""Measure the process that collects a sweep: `python -m tools.benchmarks.collecting RUNS [FOLDER]`.

This needs a new process, because one that has run other benchmarks would reuse the memory that they freed.
"""

import json
import os
import sys
import time
from pathlib import Path

import leadersim

TWO_FAILOVERS = {
    "duration": "100s",
    "protocol": {"name": "raft", "nodes": 3, "timeout": "4s"},
    "network": {"latency": "1ms..5ms"},
    "clocks": {"drift": "0.05%"},
    "faults": [
        {"at": "10s", "crash": "leader", "for": "30s"},
        {"at": "55s", "partition": ["leader", "others"], "for": "30s"},
    ],
    "expect": {"election_time": "< 20s", "split_brain_time": 0},
}


def measure(runs: int, folder: str | None = None) -> dict[str, float]:
    """Run a sweep and build its screen. Return the peak memory and the CPU times, also of reading it."""
    sweep = leadersim.sweep(TWO_FAILOVERS, seeds=runs, jobs=2, out=folder)
    str(sweep)
    times = os.times()
    measured = {
        "peak_bytes": _read_peak_bytes(),
        "own_s": times.user + times.system,
        "workers_s": times.children_user + times.children_system,
    }
    if folder is not None:
        before_s = time.process_time()
        str(leadersim.read(folder))
        measured["reading_s"] = time.process_time() - before_s
    return measured


def _read_peak_bytes() -> int:
    """Return the peak resident memory. `getrusage` would include that of the parent process."""
    lines = Path("/proc/self/status").read_text().splitlines()
    status = dict(line.split(":", maxsplit=1) for line in lines)
    return 1024 * int(status["VmHWM"].removesuffix("kB"))


if __name__ == "__main__":
    print(json.dumps(measure(int(sys.argv[1]), *sys.argv[2:])))
