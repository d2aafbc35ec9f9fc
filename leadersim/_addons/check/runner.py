"""Runs experiments on all cores, each once, and keeps their results in the user's cache folder.

A result depends only on its experiment and on the code, so an entry never expires. Entries are JSON, so a
cache that a CI job restores cannot run code. They contain nothing from the user's files. The checksum detects
damage, but not forgery: whoever can write the cache decides the figures.
"""

import json
import os
from collections.abc import Iterable
from contextlib import suppress
from functools import cache
from hashlib import blake2b
from importlib.metadata import distributions
from operator import methodcaller
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter

from leadersim._addons.check.battery import Limit, LimitSearch, TrialResult, Trials
from leadersim._sweep.pool_choice import pool_for
from leadersim._sweep.pools import Pool
from leadersim._sweep.worker import CODE
from sim.errors import UserError, needs_extra
from sim.untrusted.files import read_file, write_text

Experiment = Trials | LimitSearch
_RESULTS: dict[type, TypeAdapter[Any]] = {
    Trials: TypeAdapter(list[TrialResult]),
    LimitSearch: TypeAdapter(Limit),
}
_HOSTED = ("patroni", "python-etcd", "urllib3", "kazoo")
"""The installed packages that run inside a simulation of Patroni."""
_ENTRY_MAX = 1 << 20


@cache
def _versions() -> list[str]:
    return [f"{name} {package.version}" for name in _HOSTED for package in distributions(name=name)]


def _digest(*parts: object) -> str:
    return blake2b(repr(parts).encode(), digest_size=16).hexdigest()


def _path(experiment: Experiment) -> Path:
    with needs_extra("check", "checking a configuration", "platformdirs"):
        from platformdirs import user_cache_path

    folder = os.environ.get("LEADERSIM_CACHE_DIR") or user_cache_path("leadersim")
    return Path(folder, CODE, f"{_digest(experiment, _versions())}.json")


def _load(experiment: Experiment) -> Any:
    """Return the cached result, or None if it is missing or damaged."""
    with suppress(OSError, ValueError, LookupError, TypeError, RecursionError):
        entry = json.loads(read_file(_path(experiment), _ENTRY_MAX))
        if entry["checksum"] == _digest(experiment, json.dumps(entry["result"])):
            return _RESULTS[type(experiment)].validate_python(entry["result"])
    return None


def _store(experiment: Experiment, result: Any) -> None:
    entry = {"checksum": _digest(experiment, json.dumps(result)), "result": result}
    with suppress(OSError, UserError):  # without a cache, a check is only slower
        write_text(_path(experiment), json.dumps(entry))


class ExperimentRunner:
    """Runs each experiment once, and remembers its result. Call `close` to end the worker processes.

    Attributes:
        asked: The number of experiments so far, for showing progress.
        results: The results by experiment.
    """

    def __init__(self, jobs: int | None = None) -> None:
        self.asked = 0
        self.results: dict[Experiment, Any] = {}
        self._jobs = jobs
        self._pool = Pool()

    def close(self) -> None:
        """End the worker processes."""
        self._pool.close()

    def run(self, experiments: Iterable[Experiment]) -> list[Any]:
        """Return the results in the same order. Raise SweepLost if worker processes keep dying."""
        wanted = list(experiments)
        missing = []
        for experiment in dict.fromkeys(wanted):
            if experiment in self.results:
                continue
            self.asked += 1
            cached = _load(experiment)
            if cached is None:
                missing.append(experiment)
            else:
                self.results[experiment] = cached
        if len(missing) > 1 and type(self._pool) is Pool:  # a check that is cached starts no process
            self._pool = pool_for(None, self._jobs)
        for experiment, result in zip(missing, self._pool.map(methodcaller("run"), missing), strict=True):
            self.results[experiment] = result
            _store(experiment, result)
        return [self.results[experiment] for experiment in wanted]
