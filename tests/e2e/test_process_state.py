"""A call from Python leaves the caller's process as it found it."""

from pathlib import Path

import pytest

from tests.support.program import ALWAYS_WORKERS, python, script

# The libraries are imported first: what their own import does to the process is not leadersim's doing.
PROGRAM = f"""\
import gc, logging, multiprocessing, os, random, signal, threading, warnings, weakref
import matplotlib, matplotlib.figure, numpy, pandas, pyarrow.parquet, scipy.stats
{ALWAYS_WORKERS}
def state():
    return dict(
        collector=(gc.isenabled(), gc.get_threshold(), gc.get_freeze_count()),
        signals=[signal.getsignal(number) for number in signal.valid_signals()],
        mask=hasattr(signal, "pthread_sigmask") and signal.pthread_sigmask(signal.SIG_BLOCK, []),
        path=list(sys.path), folder=os.getcwd(), environment=dict(os.environ), main=sys.modules["__main__"],
        matplotlib=dict(matplotlib.rcParams.copy().items()) | dict(backend=None),
        logging=(logging.root.level, list(logging.root.handlers), logging.root.manager.disable),
        start_method=multiprocessing.get_start_method(allow_none=True),
        children=multiprocessing.active_children(), threads=threading.active_count(),
        warnings=list(warnings.filters), random=random.getstate(), numpy=numpy.geterr(),
        streams=(sys.stdout, sys.stderr, dict(vars(sys.stdout))), recursion=sys.getrecursionlimit(),
    )

class Cycle:
    def __init__(self):
        self.itself = self

TOY = dict(warm_up="0s", name="toy", duration="2s", protocol="raft", faults=[dict(at="1s", crash="leader")])
CALLS = (
    "leadersim.run(TOY, trace='full').write('out')",
    "leadersim.plots.lanes(leadersim.read('out'))",
    "leadersim.report([leadersim.run(TOY)])",
    "leadersim.sweep(TOY, seeds=range(6), jobs=2, out='sweep')",
    "leadersim.fuzz('bully', cases=4, jobs=2)",
)
gc.set_threshold(900, 11, 12)
for call in CALLS:
    before, cycle = state(), Cycle()
    eval(call)
    reference, cycle = weakref.ref(cycle), None
    gc.collect()
    changed = [name for name, value in state().items() if value != before[name]]
    if changed or reference():
        print(call, changed, "keeps garbage" if reference() else "")
"""


@pytest.mark.slow
def test_no_call_changes_the_process(tmp_path: Path) -> None:
    """Settings stay, no thread or worker is left, and the caller's garbage can still be collected."""
    done = python(script(tmp_path, PROGRAM), folder=tmp_path)

    assert (done.returncode, done.stdout, done.stderr) == (0, "", "")


@pytest.mark.slow
def test_a_plot_respects_a_notebook_that_turned_interactive_mode_off(tmp_path: Path) -> None:
    """The first plot sets up the inline backend. Later ones must leave `plt.ioff()` in force."""
    code = (
        "import os\nos.environ['MPLBACKEND'] = 'module://matplotlib_inline.backend_inline'\n"
        "import leadersim, matplotlib.pyplot as plt\nplt.figure()\nplt.ioff()\n"
        "leadersim.plots.lanes(leadersim.run('leader-crash-stop'))\nprint(plt.isinteractive())\n"
    )
    done = python(script(tmp_path, code), folder=tmp_path)

    assert done.stdout.split() == ["False"], done.stderr
