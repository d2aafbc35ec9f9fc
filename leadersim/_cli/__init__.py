"""The command line.

`program` is the entry point, `commands` has a module for each command, and `output` renders the results.
"""

from leadersim._cli.program import COMMANDS, cli, main, status

__all__ = ["COMMANDS", "cli", "main", "status"]
