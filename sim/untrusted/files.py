"""The boundary to untrusted files. Only this module opens, lists, writes and deletes them.

Any folder may be a stranger's checkout, so every function applies the same rules to every part of a path:

- A symbolic link is followed only if it leads to something below its root, and not into `.git`, where CI
  systems keep their credentials. The root is the folder that holds the link, unless the caller names a folder
  above it. We therefore need not know where the stranger's files begin: no link leads out of them. A user
  who trusts the files lifts this rule for one call (see `sim.interface.one_call`).
- Only regular files are opened or replaced. Opening a pipe or a device could block, or have effects.

The files are assumed not to change between a check and their use.
"""

import errno
import os
import platform
import re
import stat
import sys
import tempfile
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from fnmatch import fnmatchcase
from pathlib import Path
from typing import BinaryIO, Literal

import webencodings

from sim.errors import UserError
from sim.interface import Argument, one_call, trusts_links

_STREAMS = ("/dev/stdin", "/dev/stdout", "/dev/stderr", "/dev/fd")


class RefusedLink(PermissionError):
    """A symbolic link that is not followed without trust.

    Attributes:
        problem: The message without the advice to name the target, which suits only the user's own path.
    """

    def __init__(self, link: Path, target: str) -> None:
        self.problem = (
            f"the symbolic link {link} leads out of its folder, into .git or to nothing; remove it or, if "
            f"you trust it, pass {Argument.TRUSTED.given(True)}"
        )
        super().__init__(errno.EACCES, f"{self.problem} or name its target {target}")


# Paths ----------------------------------------------------------------------------------------------


def expand_home(path: str | os.PathLike[str]) -> str:
    """Return a path that the user gave as an argument, with `~` or `~name` replaced by the home directory.

    The result is text, because a `Path` would drop the `./` or the last slash that tells a folder from the
    name of an example. Expanding it again changes nothing.
    """
    return keep_tilde(os.path.expanduser(path))


def keep_tilde(path: str | os.PathLike[str]) -> str:
    """Return a path in a form that `expand_home` leaves alone, even if it is in a folder named `~`."""
    is_mistakable = str(Path(path)).startswith("~")
    return str(Path(path).absolute()) if is_mistakable else os.fspath(path)


def follow_argument(path: Path) -> Path:
    """Return where a path from Python leads, for a caller that will then read it without trusting links."""
    with one_call(), suppress(OSError):  # whoever reads the path reports a link that is refused
        real = resolve(path)
        if trusts_links() and real != Path(os.path.abspath(path)):
            return real
    return path


def resolve(path: Path, root: Path | None = None) -> Path:
    """Return the absolute path without symbolic links. Unless they are trusted, see `resolve_untrusted`."""
    if trusts_links() and "\0" not in str(path):
        return Path(os.path.realpath(path))
    return resolve_untrusted(path, root)


def resolve_untrusted(path: Path, root: Path | None = None) -> Path:
    """Return the absolute path without symbolic links. It need not exist.

    Args:
        path: A path, which may be relative to the working directory.
        root: A folder whose links may lead anywhere below it, and not only below the folders that hold them.

    Raises:
        OSError: A link on the way leads elsewhere, or to nothing.
    """
    if "\0" in str(path):
        raise OSError(errno.EINVAL, "its name has a null character")
    real_root = None if root is None else resolve_untrusted(root)
    real = Path(path.anchor) if path.is_absolute() else Path.cwd()
    for count, part in enumerate(path.parts, 1):
        if part == "..":
            real = real.parent
        elif os.path.islink(real / part):
            limit = real_root if real_root and real.is_relative_to(real_root) else real
            real = _follow(real / part, limit, shown=Path(*path.parts[:count]))
        else:
            real /= part
    return real


def needs_trust(path: Path) -> bool:
    """Return whether a suggested command must have `--trust` to follow the links in a path."""
    try:
        resolve_untrusted(path)
    except OSError:
        return True
    return False


def _follow(link: Path, root: Path, shown: Path) -> Path:
    # The refusal is the same whether or not the target exists, and quotes only the text of the link.
    with suppress(OSError, RecursionError):
        target = Path(os.path.realpath(link, strict=True))  # otherwise it stops resolving at a loop
        if is_below(target, root) or _is_users_own(link):
            return target
    if str(link) in _STREAMS:  # trust would not help
        raise OSError(errno.EINVAL, "it is a stream, and not a regular file")
    raise RefusedLink(shown, os.path.normpath(shown.parent / os.readlink(link)))


def _is_users_own(link: Path) -> bool:
    """Return whether a link leads to the home directory, or is directly in it, like ~/scratch."""
    home = Path(os.path.expanduser("~"))
    is_checkout = home.resolve() == Path.cwd()  # as in some CI jobs
    return home.is_relative_to(link) or (link.parent == home.resolve() and not is_checkout)


def is_below(path: Path, root: Path) -> bool:
    """Return whether a resolved path is a resolved `root` or lies below it, and not in a `.git` there."""
    return path.is_relative_to(root) and ".git" not in map(str.lower, path.relative_to(root).parts)


def is_folder(path: Path) -> bool:
    """Return whether a path names a folder that may be entered."""
    try:
        return resolve(path).is_dir()
    except OSError:
        return False


def _check_regular(real: Path) -> None:
    mode = os.stat(real).st_mode
    if stat.S_ISDIR(mode):
        raise IsADirectoryError(errno.EISDIR, os.strerror(errno.EISDIR))
    if not stat.S_ISREG(mode):
        raise OSError(errno.EINVAL, "it is not a regular file")


# Reading --------------------------------------------------------------------------------------------


def open_file(path: Path) -> BinaryIO:
    """Open a regular file for reading, or raise OSError."""
    real = resolve(path)
    _check_regular(real)
    return open(real, "rb")


def read_file(path: Path, limit: int) -> bytes:
    """Return up to `limit` + 1 bytes of a file, or raise OSError. The extra byte shows that it is larger."""
    with open_file(path) as file:
        return file.read(limit + 1)


def read_argument(name: str, limit: int) -> bytes:
    """Read a file that the user has named, as `read_file` does. It may be a pipe, as from `<(command)`."""
    if not re.fullmatch(r"/dev/stdin|/(dev|proc/self)/fd/\d+", name):
        return read_file(Path(name), limit)
    with open(name, "rb") as pipe:
        return pipe.read(limit + 1)


def text_of(data: bytes, errors: Literal["replace", "strict"] = "replace") -> str:
    """Return the text of a user's file, with normalised line ends.

    It is UTF-8, unless a byte-order mark says that it is UTF-16, as PowerShell and Excel write it. Replacing
    what cannot be decoded suits another program's file, of which only ASCII text is used.

    Raises:
        UnicodeDecodeError: `errors` is "strict", and the file has another encoding.
    """
    text, _ = webencodings.decode(data, webencodings.UTF8, errors)
    return re.sub("\r\n?", "\n", text)


def entries(folder: Path, pattern: str = "*") -> list[Path]:
    """Return the sorted paths in a folder whose names match a pattern. A missing folder has none.

    Raises:
        UserError: The folder cannot be listed.
    """
    try:
        names = os.listdir(resolve(folder))
    except FileNotFoundError, NotADirectoryError:
        return []
    except OSError as error:
        raise UserError(f"cannot read {folder}: {error.strerror}") from None
    return [folder / name for name in sorted(names) if fnmatchcase(name, pattern)]


def walk(root: Path, is_wanted: Callable[[Path, bool], bool]) -> Iterator[Path]:
    """Yield the files below a folder in order of their names, those of a folder before its subfolders.

    What cannot be read or entered is yielded too, so that the attempt to read it says why. Each folder is
    entered once, and through a link only if it is not reached otherwise.

    Args:
        root: The folder.
        is_wanted: Given a path and whether it is a folder, returns whether to yield or to enter it.
    """
    waiting = [root]
    links = list[Path]()
    entered = set[Path]()
    while waiting or links:
        folder = waiting.pop() if waiting else links.pop(0)
        try:
            real = resolve(folder, root)
            if real in entered:
                continue
            names = sorted(os.listdir(real))
        except OSError:
            yield folder
            continue
        entered.add(real)
        files = []
        subfolders = []
        for name in names:
            path = folder / name
            is_folder = os.path.isdir(real / name)
            if not is_wanted(path, is_folder):
                continue
            if not is_folder:
                files.append(path)
            elif os.path.islink(real / name):
                links.append(path)
            else:
                subfolders.append(path)
        yield from files
        waiting += reversed(subfolders)  # the last one in the list is entered next


# Writing --------------------------------------------------------------------------------------------


@contextmanager
def _prepare_change(path: Path, to_target: bool = True) -> Iterator[Path]:
    """Yield the place of a file that is to be created or replaced, and turn an OSError into a UserError.

    If the file is itself a link, that place is the link, unless `to_target` is true and links are trusted.
    """
    try:
        target = resolve(path)
        with suppress(FileNotFoundError):
            _check_regular(target)
        if to_target and trusts_links():
            yield target
        else:
            yield resolve(path.parent) / path.name
    except OSError as error:
        raise UserError(f"cannot write {path}: {error.strerror or error}") from error


def check_writable(path: Path) -> None:
    """Raise UserError if a file cannot be written. Commands call this before work whose result goes there."""
    with _prepare_change(path) as real:
        nearest = next((folder for folder in real.parents if folder.exists()), real.parent)
        with tempfile.TemporaryFile(dir=nearest):
            pass


def write_atomically(path: Path, write: Callable[[BinaryIO], object]) -> None:
    """Replace a file by what `write` writes. Even after a loss of power, it is the old or the new file.

    Missing folders are created. When this returns, the file and its name are on the disk.

    Raises:
        UserError: The folder cannot be written, or the disk is full.
    """
    write_together({path: write})


def write_together(writers: Mapping[Path, Callable[[BinaryIO], object]]) -> None:
    """Write several files as `write_atomically` does, but replace none until all have been written."""
    with ExitStack() as replacements:
        for path, write in writers.items():
            replacements.enter_context(_replace_on_exit(path, write))


@contextmanager
def _replace_on_exit(path: Path, write: Callable[[BinaryIO], object]) -> Iterator[None]:
    """Write a temporary file, which takes the place of `path` unless the block raises an exception."""
    with _prepare_change(path) as real:
        _make_folder(real.parent)
        temporary = real.with_name(f".{real.name}.{os.getpid()}.part")
        try:
            temporary.unlink(missing_ok=True)  # its name can be guessed, so it may be a stranger's link
            with open(temporary, "xb") as file:
                write(file)
                file.flush()
                os.fsync(file.fileno())
            yield
            os.replace(temporary, real)
        finally:
            with suppress(OSError):
                temporary.unlink()
        _sync_folder(real.parent)


def write_text(path: Path, text: str) -> None:
    """Write text in UTF-8, as `write_atomically` does. The bytes are the same on every system."""
    write_atomically(path, lambda file: file.write(text.encode(errors="backslashreplace")))


def delete(path: Path, to_target: bool = False) -> None:
    """Delete a file durably, if it exists. Raise UserError if that fails.

    With `to_target`, this is the file that `write_atomically` would replace: a trusted link is kept.
    """
    with _prepare_change(path, to_target) as real, suppress(FileNotFoundError):
        real.unlink()
        _sync_folder(real.parent)


def _make_folder(real: Path) -> None:
    for folder in reversed([path for path in (real, *real.parents) if not path.exists()]):
        folder.mkdir(exist_ok=True)
        _sync_folder(folder.parent)


def _sync_folder(real: Path) -> None:
    """Make the names in a folder durable, where that is possible.

    Windows cannot open a folder, and some network file systems cannot sync one.
    """
    if sys.platform == "win32":
        return
    try:
        descriptor = os.open(real, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
    except OSError as error:
        if error.errno not in (errno.EINVAL, errno.ENOTSUP, errno.EACCES):
            raise


# Locks ----------------------------------------------------------------------------------------------


def lock(path: Path) -> ExitStack:
    """Lock a file until the returned object is closed or this process ends, however it ends.

    Raises:
        UserError: The directory cannot be written, or another process holds the lock. The message names it.
    """
    from filelock import FileLock, Timeout  # imported late: it loads asyncio, which a plain run does not need

    owner = path.with_name(f"{path.name}.owner")  # a second file, because Windows cannot read a locked one
    with ExitStack() as held, _prepare_change(path) as real:
        _make_folder(real.parent)
        try:
            held.enter_context(FileLock(real, timeout=0, thread_local=False))
        except Timeout:
            message = (
                f"{path.parent} is being written by {_read_owner(owner)}; wait, or use another directory"
            )
            raise UserError(message) from None
        except NotImplementedError as error:
            raise UserError(f"cannot lock {path}: its file system has no locks") from error
        write_text(owner, f"process {os.getpid()} on {platform.node()}\n")
        held.callback((resolve(owner.parent) / owner.name).unlink, missing_ok=True)
        return held.pop_all()


def _read_owner(path: Path) -> str:
    try:
        return text_of(read_file(path, 200)).strip()
    except OSError:
        return "another process"
