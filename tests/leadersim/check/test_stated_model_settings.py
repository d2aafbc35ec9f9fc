"""`--set` takes the settings of a model that no file has, if its warnings ask for them."""

from __future__ import annotations

from pathlib import Path

import pytest

from leadersim._check.election import Options
from leadersim._check.readers.reading import read


@pytest.mark.parametrize(("storage", "key"), [("raft", "setup_time"), ("consul", "grace_period")])
@pytest.mark.parametrize("prefix", ["", "protocol."])
def test_vault_takes_the_times_that_its_file_lacks(
    tmp_path: Path, storage: str, key: str, prefix: str
) -> None:
    (path := tmp_path / "vault.hcl").write_text(f'storage "{storage}" {{\n  path = "vault"\n}}\n')

    (unstated,) = read([path], Options()).elections
    (stated,) = read([path], Options(settings=(f"{prefix}{key}=3s",))).elections

    assert key not in unstated.settings
    assert stated.settings[key].value == 3_000_000_000
