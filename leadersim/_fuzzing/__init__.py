"""The fuzzer: searches for a scenario in which a protocol violates one of its guarantees.

`fuzz` is the entry point. A test case is an ordinary scenario mapping, and passes through these stages:

1. Generation. `generate` builds a case from `random_parameters`, `random_faults` and `targeted_faults`,
   scaled by the measurements of `probe`. Or `corpus` reads it from a file.
2. Judging. `oracle` runs the case and decides whether it is a counterexample, while `branches` records which
   branches of the protocol it takes. `search` does this on several cores, and feeds the corpus.
3. Shrinking. `shrink` reduces the first counterexample; `fuzzer.minimize` supplies its predicate.

`oracle` and `shrink` are in `leadersim._cases`, because `leadersim._diagnosis`, which explains why a
counterexample fails, needs them too. tests/mutants/corpus.md measures which bugs the fuzzer finds.
"""

from leadersim._fuzzing.fuzzer import fuzz
from leadersim._fuzzing.result import FuzzResult

__all__ = ["FuzzResult", "fuzz"]
