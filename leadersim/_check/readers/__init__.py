"""Readers of the configuration files of real systems.

`files` finds the files, `documents` parses their syntax, and `deployments` decides which belong together.
`processes` finds the programs that they start. Each module in `reading.READERS` then drafts the elections of
its systems, and `completion` adds the project file. A path inside a file is never opened.
"""

from leadersim._check.readers.reading import read

__all__ = ["read"]
