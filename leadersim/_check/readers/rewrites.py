"""Finds the configuration files that may change before their program reads them.

No command is evaluated. One that is not known to leave files as they are may write anything into those that
its container mounts, or that its script names.
"""

from __future__ import annotations

import re

from analysis.grouping import group_by
from leadersim._check.readers.documents import ConfigDocument
from leadersim._check.readers.processes import ConfiguredProcess, basename

_HARMLESS = re.compile(
    r"cat|cd|chmod|chown|echo|exit|export|getent|grep|hostname|ls|mkdir|nc|nslookup|ping|printf|set|sleep|sysctl"
    r"|test|true|ulimit|umask|wait|\[+|:"
)


def mark_rewrites(documents: list[ConfigDocument], processes: list[ConfiguredProcess]) -> None:
    """Set the `doubt` of each document and process whose configuration a command may change."""
    scripts = group_by(processes, lambda process: (process.document, process.name))
    for commands in scripts.values():
        writer = next((command for command in commands if _may_write(command, command is commands[-1])), None)
        if writer is None:
            continue
        reason = f"a command at {writer.location} may change the configuration; pass the file that results"
        words = " ".join(word for command in commands for word in command.arguments + command.outputs)
        names = set(re.findall(r"[\w.-]+", words))
        names.update(file.name for file in writer.environment_files if writer.is_preparation)
        affected = commands
        if writer.is_preparation and writer.workload:
            affected = [process for process in processes if process.workload is writer.workload]
        for process in affected:
            process.doubt = reason
        for document in documents:
            is_named = document.name in names and not (writer.workload and document.owner)
            if document is not writer.document and (is_named or writer.hosts(document)):
                document.doubt = reason
        # A script that only edits a named file has contributed to the answer.
        writer.has_contributed = any(document.doubt == reason for document in documents)


def _may_write(command: ConfiguredProcess, is_last: bool) -> bool:
    if any(not re.fullmatch(r"/dev/.*|.*(\.log|\.out|\.pid|/myid)", path) for path in command.outputs):
        return True
    if command.executable == "cp":  # a copy under the same name is how a mounted file is made writable
        return len({basename(path) for path in command.arguments if not path.startswith("-")} - {""}) > 1
    if command.system or _HARMLESS.fullmatch(command.executable):
        return False
    if command.is_preparation or command.runs_unread_script:
        return True
    if command.workload or command.image or command.volumes or command.flag("config"):
        return not is_last  # the last is the program itself
    return command.document.is_script
