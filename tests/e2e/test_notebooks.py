"""The notebooks run from top to bottom, and are kept without outputs."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.support.paths import ROOT

NOTEBOOKS = sorted((ROOT / "notebooks").glob("*.ipynb"))


@pytest.fixture(scope="module")
def kernel() -> Iterator[Any]:
    """Return a kernel for all notebooks: half of their time is the import of pandas and matplotlib."""
    manager = pytest.importorskip("jupyter_client").KernelManager(kernel_name="python3")
    yield manager
    manager.shutdown_kernel(now=True)


def executed(kernel: Any, path: Path, folder: Path, *more: str) -> list[Any]:
    """Return the cells of a notebook after it ran in `folder`, with more code at its end."""
    nbclient = pytest.importorskip("nbclient")
    nbformat = pytest.importorskip("nbformat")
    notebook = nbformat.read(path, as_version=4)
    forget = f"import os\nos.chdir({str(folder)!r})\n%reset -f"
    codes = [nbformat.v4.new_code_cell(code) for code in (forget, *more)]
    notebook.cells = [codes[0], *notebook.cells, *codes[1:]]
    client = nbclient.NotebookClient(notebook, timeout=900, km=kernel)
    try:
        client.execute()
    finally:
        client.kc.stop_channels()
    return list(notebook.cells)


@pytest.mark.slow
@pytest.mark.parametrize("path", NOTEBOOKS, ids=lambda path: path.stem)
def test_notebook_runs(path: Path, tmp_path: Path, kernel: Any) -> None:
    """What it asserts holds, and every picture shows itself."""
    drawing = [cell for cell in executed(kernel, path, tmp_path) if "plots." in cell["source"]]
    blank = [
        cell["source"]
        for cell in drawing
        if not any("image/png" in output.get("data", {}) for output in cell["outputs"])
    ]

    assert blank == []
    assert bool(drawing) == bool(re.search("import .*plots", path.read_text("utf-8")))


@pytest.mark.parametrize("path", NOTEBOOKS, ids=lambda path: path.stem)
def test_notebook_is_kept_without_outputs(path: Path) -> None:
    """So that a change of it is a diff that can be read. (nbstripout in `make verify` knows more.)"""
    cells: list[dict[str, Any]] = json.loads(path.read_text("utf-8"))["cells"]
    code = [cell for cell in cells if cell["cell_type"] == "code"]

    assert [cell for cell in code if cell["outputs"] or cell["execution_count"] is not None] == []
    assert any("assert " in "".join(cell["source"]) for cell in code)


@pytest.mark.soak
def test_table_of_answers_is_what_the_runs_give(tmp_path: Path, kernel: Any) -> None:
    """Each row of scenarios/studies/answers.csv is measured again, as the notebook does it with one."""
    compare = """
for answer in answers.to_dict("records"):
    assert measured(answer) == answer
"""
    executed(kernel, ROOT / "notebooks" / "4-which-protocol.ipynb", tmp_path, compare)


def test_there_are_eight() -> None:
    """Else the tests above would be about nothing."""
    assert [path.stem[0] for path in NOTEBOOKS] == list("12345678")
