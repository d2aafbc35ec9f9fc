"""Bounded reads of untrusted files, atomic writes, and file locks."""

from __future__ import annotations

import errno
import os
import platform
import stat
import tempfile
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path

from sim.errors import UserError


def read_file(path: Path, limit: int) -> bytes:
    """Return up to `limit` + 1 bytes of a file. The extra byte shows that it exceeds the limit.

    Raises:
        OSError: The path is not a regular file. Reading a pipe or a device could block forever.
    """
    descriptor = os.open(path, os.O_RDONLY | getattr(os, "O_NONBLOCK", 0) | getattr(os, "O_BINARY", 0))
    with open(descriptor, "rb") as file:
        mode = os.fstat(descriptor).st_mode
        if stat.S_ISDIR(mode):
            raise IsADirectoryError(errno.EISDIR, os.strerror(errno.EISDIR))
        if not stat.S_ISREG(mode):
            raise OSError(errno.EINVAL, "it is not a regular file")
        return file.read(limit + 1)


def lock(path: Path) -> ExitStack:
    """Lock a file until the returned object is closed or this process ends, however it ends.

    Raises:
        UserError: The directory cannot be written, or another process holds the lock. The message names it.
    """
    from filelock import FileLock, Timeout  # imported late: it loads asyncio, which a plain run does not need

    owner = path.with_name(f"{path.name}.owner")  # a second file, because Windows cannot read a locked one
    with ExitStack() as held:
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            held.enter_context(FileLock(path, timeout=0, thread_local=False))
        except Timeout:
            message = f"{path.parent} is being written by {_owner(owner)}; wait, or use another directory"
            raise UserError(message) from None
        except NotImplementedError as error:
            raise UserError(f"cannot lock {path}: its file system has no locks") from error
        except OSError as error:
            raise UserError(f"cannot write {path.parent}: {error.strerror or error}") from error
        write_text(owner, f"process {os.getpid()} on {platform.node()}\n")
        held.callback(owner.unlink, missing_ok=True)
        return held.pop_all()


def _owner(path: Path) -> str:
    try:
        return read_file(path, 200).decode("utf-8", "replace").strip()
    except OSError:
        return "another process"


def check_writable(path: Path) -> None:
    """Raise UserError if `path` cannot be written. Commands call this before work whose result goes there."""
    try:
        if path.is_dir():
            raise IsADirectoryError(errno.EISDIR, os.strerror(errno.EISDIR))
        nearest = next(parent for parent in path.absolute().parents if parent.exists())
        with tempfile.TemporaryFile(dir=nearest):
            pass
    except StopIteration:
        raise UserError(f"cannot write {path}: there is no such drive") from None
    except OSError as error:
        raise UserError(f"cannot write {path}: {error.strerror or error}") from None


def write_atomically(path: Path, write: Callable[[Path], None]) -> None:
    """Call `write` with a temporary path, then rename that file to `path`.

    Raises:
        UserError: The directory cannot be written, or the disk is full.
    """
    temporary = path.parent / f".{path.name}.{os.getpid()}.part"
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
        write(temporary)
        os.replace(temporary, path)
    except OSError as error:
        raise UserError(f"cannot write {path}: {error.strerror or error}") from error
    finally:
        with suppress(OSError):  # the file may never have been created
            temporary.unlink(missing_ok=True)


def write_text(path: Path, text: str) -> None:
    """Write `text` to `path` atomically."""
    write_atomically(path, lambda temporary: _write(temporary, text))


def _write(path: Path, text: str) -> None:
    path.write_text(text, encoding="utf-8", newline="\n")  # the same bytes on Windows
