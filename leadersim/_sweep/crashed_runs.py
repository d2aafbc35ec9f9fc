"""The rows of a run that an exception ended."""

from analysis.measures.columns import OUTCOME, Rows
from analysis.portable_paths import hide_folders

CRASHED = "crashed"
"""The verdict of a run that a bug in leadersim ended. The column `error` has the traceback."""


def crashed(seed: int, error: str, verdict: str = CRASHED) -> Rows:
    """Return the rows of a run that ended with an exception. Pass "fail" if leadersim is not at fault."""
    error = hide_folders(error)
    texts = {name: "" for name, kind in OUTCOME.items() if kind == "text"}
    return {
        "runs": [
            {"seed": seed, **texts, "acts_alone": False, "unsafe": False, "verdict": verdict, "error": error}
        ]
    }
