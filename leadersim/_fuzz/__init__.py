"""The fuzzer: searches for a test case in which a protocol violates one of its guarantees.

`fuzz` is the entry point. `search` alternates between two kinds of test case, on several cores, and
`corpus` reads either kind from files.

- A list of steps tests safety. `step_cases` draws its `random_parameters`, `scheduler` chooses each step, and
  `step_shrink` reduces a counterexample. `leadersim._steps` judges and draws it.
- A scenario also tests liveness, wall clocks and Patroni. `generate` builds it from
  `random_parameters`, `random_faults` and `targeted_faults`, scaled by the measurements of `probe`. `oracle`
  judges it, and `shrink` reduces a counterexample.
- A user's service has a search of its own, because its runs are expensive and its bugs come in groups.
  `service_cases` puts a fault at each request, `service_search` groups the failures by cause, and
  `service_screen` shows them.

`oracle` and `shrink` are in `leadersim._cases`, because `leadersim._diagnosis`, which explains why a
counterexample fails, needs them too. tests/mutants/corpus.md measures which bugs the fuzzer finds.
"""

from leadersim._fuzzing.fuzzer import fuzz
from leadersim._fuzzing.result import FuzzResult

__all__ = ["FuzzResult", "fuzz"]
