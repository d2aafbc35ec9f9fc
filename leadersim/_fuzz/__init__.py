"""The fuzzer: searches for a test case in which a protocol violates one of its guarantees.

`fuzz` is the entry point. `search` alternates between two kinds of test case, on several cores, and
`corpus` reads either kind from files.

- `steps`: a list of steps tests safety and liveness. `leadersim._steps` judges and draws it.
- `scenarios`: a scenario also tests bounded pauses, workloads and Patroni. `oracle` judges it, and `shrink`
  reduces a counterexample.

A user's service has a search of its own, in `leadersim._addons.hosted.fuzz`, because its runs are expensive
and its bugs come in groups.

`oracle` and `shrink` are in `leadersim._cases`, because `leadersim._explain`, which explains why a
counterexample fails, needs them too. tests/mutants/corpus.md measures which bugs the fuzzer finds.
"""

from leadersim._fuzz.fuzzer import fuzz
from leadersim._fuzz.result import FuzzResult

__all__ = ["FuzzResult", "fuzz"]
