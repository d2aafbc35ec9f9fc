"""Readers of the configuration files of real systems.

`files` reads the named files, and `documents` parses their syntax. The module of each system then drafts its
elections, and `completion` adds what `--set` states. A path inside a file is never opened.
"""

from leadersim._addons.check.readers.reading import read

__all__ = ["read"]
