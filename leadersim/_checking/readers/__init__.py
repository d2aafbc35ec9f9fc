"""Readers of the configuration files of real systems.

`documents` parses the syntax and `processes` finds the programs that the files start. Each module in
`reading.READERS` then finds the elections of its systems in both. No file is opened unless the user has named
it.
"""

from leadersim._checking.readers.reading import read

__all__ = ["read"]
