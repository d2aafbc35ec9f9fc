"""The verdict that the fuzzer gives to saved counterexamples."""

from pathlib import Path

import leadersim


def judge_corpus(protocol: str, corpus: Path) -> str:
    """Return what the files of a corpus contribute to the verdict of a search."""
    result = leadersim.fuzz(protocol, corpus=corpus, cases=1)
    if result.counterexample is not None:
        return "fail"
    return "inconclusive" if result.stats.missed else "pass"
