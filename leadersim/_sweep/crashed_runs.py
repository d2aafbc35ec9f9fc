"""The rows of a run that an exception ended."""

import re

from analysis.measures.columns import OUTCOME, Rows
from analysis.portable_paths import replace_paths

_FILE_IN_TRACEBACK = re.compile(r'File "(.+)", line \d')
CRASHED = "crashed"
"""The verdict of a run that a bug in leadersim ended. The column `error` has the traceback."""


def crashed(seed: int, error: str, verdict: str = CRASHED) -> Rows:
    """Return the rows of a run that ended with an exception. Pass "fail" if leadersim is not at fault."""
    error = replace_paths(error, _FILE_IN_TRACEBACK.findall(error))
    texts = {name: "" for name, kind in OUTCOME.items() if kind == "text"}
    return {
        "runs": [
            {"seed": seed, **texts, "acts_alone": False, "unsafe": False, "verdict": verdict, "error": error}
        ]
    }
