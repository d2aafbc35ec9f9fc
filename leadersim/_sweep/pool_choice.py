"""Chooses where work runs: in this process, in local worker processes, or on a Dask cluster.

Every command that uses several cores gets its pool from `pool_for`. Sweeps submit chunks of seeds
through `dispatch`; the others use `Pool.map`:

>>> with pool_for(scheduler=None, jobs=1) as pool:
...     list(pool.map(abs, [-1, -2]))
[1, 2]
"""

import math
from typing import Any

from leadersim._sweep.dask_pool import DaskPool
from leadersim._sweep.pools import LocalPool, Pool, choose_jobs
from leadersim._sweep.user_code import UserCode

SERIAL_S = 3.0
"""With fewer CPU seconds of work than this, starting worker processes costs more time than it saves."""


def pool_for(scheduler: str | None, jobs: int | None, work_s: float = math.inf, uses: Any = ()) -> Pool:
    """Return the pool that suits some work. Close it, or use it in a `with` statement.

    Args:
        scheduler: The address or file of a Dask scheduler, or None for this machine.
        jobs: The number of local processes, or None for the default of `choose_jobs`.
        work_s: An estimate of the work in CPU seconds. Little work is done in this process.
        uses: The protocol name or scenario mapping that will be run, or a list of them, so that workers get
            the user's own code. A `Path` in the list is a data file that remote workers must have.
    """
    if scheduler is not None:
        return DaskPool(scheduler, UserCode.of(uses))
    if work_s < SERIAL_S:
        return Pool()
    workers = choose_jobs() if jobs is None else jobs
    if workers == 1:
        return Pool()
    return LocalPool(workers, setup=[UserCode.of(uses).make_loader()])
