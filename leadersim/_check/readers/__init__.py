"""Readers of the configuration files of real systems.

`files` reads the named files, and `documents` parses their syntax. `processes` finds the programs that they
start, and `rewrites` the files that those may change. Each module in `reading.READERS` then drafts the
elections of its systems, and `completion` adds what `--set` states. A path inside a file is never opened.
"""

from leadersim._check.readers.reading import read

__all__ = ["read"]
