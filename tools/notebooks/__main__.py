"""Renew the outputs of the notebooks that are given as arguments, or of all."""

import json
import sys
from pathlib import Path

from tools.notebooks.execution import NOTEBOOKS, execute, start_kernel

with start_kernel() as kernel:
    for path in [*map(Path, sys.argv[1:])] or NOTEBOOKS:
        notebook, _ = execute(path, kernel)
        path.write_text(json.dumps(notebook, indent=1, sort_keys=True, ensure_ascii=False) + "\n", "utf-8")
        print(path.name, flush=True)
