"""No link leads out of its root, and files appear whole, durably, or not at all."""

import os
from pathlib import Path
from typing import BinaryIO

import pytest

from sim.errors import UserError
from sim.untrusted.files import delete, read_file, resolve, walk, write_atomically, write_text


@pytest.mark.parametrize(
    "error", [OSError(28, "No space left on device"), KeyboardInterrupt(), ValueError("bug")]
)
def test_a_write_that_fails_leaves_the_old_file_and_nothing_else(
    tmp_path: Path, error: BaseException
) -> None:
    """A full disk is a user error; whatever else goes wrong comes out as it is."""
    path = tmp_path / "result.txt"
    write_text(path, "old")

    def fail(file: BinaryIO) -> None:
        file.write(b"half of")
        raise error

    with pytest.raises(UserError if isinstance(error, OSError) else type(error)):
        write_atomically(path, fail)
    assert {entry.name: entry.read_text() for entry in tmp_path.iterdir()} == {"result.txt": "old"}


@pytest.fixture
def theirs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return a stranger's folder, from whose parent the test runs. Each file has its own name as its text."""
    for name in ("secret", "theirs/a/file", "theirs/b/file", "theirs/.git/config"):
        write_text(tmp_path / name, name)
    (tmp_path / "theirs/loop").symlink_to("loop")
    (tmp_path / "theirs/out").symlink_to("..")
    monkeypatch.chdir(tmp_path)
    return Path("theirs")


@pytest.mark.parametrize(
    "target",
    ["../secret", "../absent", "a/../../secret", "out/secret", "loop/../out/secret", ".git/config", "loop"],
)
def test_a_link_that_leaves_its_folder_is_refused(theirs: Path, target: str) -> None:
    """The refusal is the same whether or not the target exists."""
    link = theirs / "link"
    link.symlink_to(target)

    with pytest.raises(PermissionError, match="leads out of its folder"):
        read_file(link, 99)
    for change in (delete, lambda path: write_text(path, "new")):
        with pytest.raises(UserError, match="leads out of its folder"):
            change(link)


def test_every_folder_on_the_way_counts(theirs: Path) -> None:
    for path in (theirs / "out/secret", theirs.absolute() / "absent/../out/secret"):
        with pytest.raises(PermissionError):
            read_file(path, 99)


def test_a_link_may_lead_anywhere_below_its_root(theirs: Path) -> None:
    (theirs / "down").symlink_to("a")
    (theirs / "a/beside").symlink_to("../b/file")

    assert read_file(theirs / "down/file", 99) == b"theirs/a/file"
    assert read_file(resolve(theirs / "a/beside", root=theirs), 99) == b"theirs/b/file"
    with pytest.raises(PermissionError):
        read_file(theirs / "a/beside", 99)


def test_the_links_in_the_home_directory_are_the_users_unless_it_is_the_checkout(
    theirs: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HOME", str(theirs.absolute()))
    assert read_file(theirs / "out/secret", 99) == b"secret"
    monkeypatch.chdir(theirs)
    with pytest.raises(PermissionError):
        read_file(Path("out/secret"), 99)


def test_the_home_directory_may_be_a_link(theirs: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(theirs.absolute() / "out"))
    assert read_file(Path("~/secret").expanduser(), 99) == b"secret"


def test_a_walk_enters_each_folder_once_and_yields_what_it_cannot_enter(theirs: Path) -> None:
    for link, target in {"again": ".", "0": "a", "c": "b"}.items():
        (theirs / link).symlink_to(target)
    found = walk(theirs, lambda path, is_folder: path.name not in (".git", "b"))

    assert [path.relative_to(theirs).as_posix() for path in found] == ["loop", "a/file", "c/file", "out"]


def test_nothing_is_written_through_a_link(theirs: Path) -> None:
    """A link is followed neither in place of the file, nor in place of its temporary copy."""
    (theirs / "page").symlink_to("a/file")
    (theirs / f".page.{os.getpid()}.part").symlink_to("../secret")
    write_text(theirs / "page", "new")

    texts = [path.read_text() for path in (theirs / "page", theirs / "a/file", Path("secret"))]
    assert texts == ["new", "theirs/a/file", "secret"]


def test_a_file_is_synced_before_it_is_renamed_and_its_folders_afterwards(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path, synced = tmp_path / "new/result", []

    def fsync(descriptor: int) -> None:
        status = os.fstat(descriptor)
        synced.append((status.st_ino, status.st_size, path.exists()))

    monkeypatch.setattr(os, "fsync", fsync)
    write_text(path, "text")

    order = [(tmp_path, False), (path, False), (path.parent, True)]
    assert [(inode, exists) for inode, _, exists in synced] == [(p.stat().st_ino, e) for p, e in order]
    assert synced[1][1] == len("text")
