"""Finds the configuration files that may change before their program reads them.

No command is evaluated. One that is not known to leave files as they are may write anything into those that
its container mounts, or that its script names.
"""

from __future__ import annotations

import re

from analysis.grouping import group_by
from leadersim._check.readers.documents import UNKNOWN, ConfigDocument
from leadersim._check.readers.processes import ConfiguredProcess, basename

_HARMLESS = re.compile(
    r"cat|cd|chmod|chown|echo|exit|export|getent|grep|hostname|ls|mkdir|nc|nslookup|ping|printf|set|sleep|sysctl"
    r"|test|true|ulimit|umask|wait|\[+|:"
    r"|chgrp|cut|date|dig|false|head|id|logger|modprobe|pg_isready|pwd|seq|tail|touch|tr|uname|wc|whoami"
)
_NOT_CONFIGURATION = re.compile(r"/(dev|proc|sys)/.*|.*(\.log|\.out|\.pid|\.lock|/myid|/lost\+found)")


def mark_rewrites(documents: list[ConfigDocument], processes: list[ConfiguredProcess]) -> None:
    """Set the `doubt` of each document and process whose configuration a command may change."""
    scripts = group_by(processes, lambda process: (process.document, process.name))
    for commands in scripts.values():
        others = [command for command in commands if not _follow_copy(command, commands, documents)]
        writer = next((command for command in others if _may_write(command, command is commands[-1])), None)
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


def _follow_copy(
    command: ConfiguredProcess, script: list[ConfiguredProcess], documents: list[ConfigDocument]
) -> bool:
    """Return whether a command only copies a file that was read. If so, tell its script the new name."""
    paths = _list_operands(command)
    if command.executable != "cp" or len(paths) != 2 or UNKNOWN in paths[1]:
        return False
    source, target = (command.sources.get(name, name) for name in map(basename, paths))
    is_read = any(document.name == source for document in command.files(documents, paths[0]))
    if not is_read or any(document.name == target for document in documents):
        return False
    if name := basename(paths[1]):
        for process in script:
            process.sources = process.sources | {name: source}
    return True


def _list_operands(command: ConfiguredProcess) -> list[str]:
    return [word for word in command.arguments if not word.startswith("-")]


def _may_write(command: ConfiguredProcess, is_last: bool) -> bool:
    if not all(map(_NOT_CONFIGURATION.fullmatch, command.outputs)):
        return True
    executable, operands = command.executable, _list_operands(command)
    if executable == "sudo" and operands:
        executable = basename(operands.pop(0))
    if executable == "rm" and all(map(_NOT_CONFIGURATION.fullmatch, operands)):
        return False
    if executable == "cp":  # a copy under the same name is how a mounted file is made writable
        return len(set(map(basename, operands)) - {""}) > 1
    if command.system or _HARMLESS.fullmatch(executable):
        return False
    if command.is_preparation or command.runs_unread_script:
        return True
    if command.workload or command.image or command.volumes or command.flag("config"):
        return not is_last  # the last is the program itself
    return command.document.is_script
