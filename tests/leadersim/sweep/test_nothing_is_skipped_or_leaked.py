"""Workers check what one process checks, rows name no folders, and a full disk leaves no old pass."""

import pytest

import leadersim
from leadersim._cli import status
from leadersim._sweep import definitions
from leadersim._sweep.crashed_runs import crashed
from leadersim.errors import UserError
from leadersim.variants import LeaseContender


def test_a_forgotten_yield_from_is_refused_before_a_class_is_sent_to_workers():
    class Forgets(LeaseContender):
        def release(self, term):
            super().release(term)
            yield from ()

    with pytest.raises(UserError, match="release has `yield`"):
        definitions.pack_value(Forgets)


def test_the_row_of_an_exception_has_no_absolute_path_but_keeps_that_of_a_znode(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    error = f"No such file: '{tmp_path}/my conf/a.ini' or {tmp_path.parent}/b.ini, for /locks/app/leader"
    (row,) = crashed(0, error)["runs"]
    assert row["error"] == "No such file: 'my conf/a.ini' or b.ini, for /locks/app/leader"


def test_a_folder_does_not_pass_after_a_command_could_not_write_to_it(tmp_path, monkeypatch):
    def refuse(path, _):
        raise UserError(f"cannot write {path}: No space left on device")

    command = ["run", "leader-crash-2s", "leader-crash-stop", "--seed", "1", "-q", "-o", str(tmp_path)]
    assert status(command) == 0
    monkeypatch.setattr("analysis.saved.missing.write_text", refuse)
    assert status(command) == 2
    assert not any(leadersim.read(folder) for folder in tmp_path.iterdir())
