"""The notebooks run from top to bottom, what their prose says is true, and they are kept without outputs."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support.paths import ROOT

NOTEBOOKS = sorted((ROOT / "notebooks").glob("*.ipynb"))
CLAIMS: dict[str, dict[str, str]] = yaml.safe_load(
    Path(__file__).with_name("notebook_claims.yaml").read_text("utf-8")
)
SETUP = """
%reset -f
import gc, os
import leadersim._sweep.pools
gc.freeze()  # so that the collections after each run do not visit the libraries
leadersim._sweep.pools.cores = lambda: 1  # other tests use the other cores
os.chdir({folder!r})
"""


@pytest.fixture(scope="module")
def kernel() -> Iterator[Any]:
    """Return a kernel for all notebooks, so that pandas and matplotlib are imported once."""
    manager = pytest.importorskip("jupyter_client").KernelManager(kernel_name="python3")
    yield manager
    manager.shutdown_kernel(now=True)


def cells_of(path: Path, kind: str) -> list[dict[str, Any]]:
    """Return the "code" or "markdown" cells of a notebook."""
    return [cell for cell in json.loads(path.read_text("utf-8"))["cells"] if cell["cell_type"] == kind]


def text_of(path: Path, kind: str) -> str:
    """Return the text of those cells."""
    return "\n".join("".join(cell["source"]) for cell in cells_of(path, kind))


@pytest.mark.slow
@pytest.mark.parametrize("path", NOTEBOOKS, ids=lambda path: path.stem)
def test_notebook_runs_and_its_claims_hold(path: Path, tmp_path: Path, kernel: Any) -> None:
    """Each claim is evaluated in the kernel after the last cell. Every plot is displayed."""
    nbclient = pytest.importorskip("nbclient")
    nbformat = pytest.importorskip("nbformat")
    notebook, code = nbformat.read(path, as_version=4), nbformat.v4.new_code_cell
    own = notebook.cells
    checks = {phrase: code(f"print(bool({claim}))") for phrase, claim in CLAIMS[path.stem].items()}
    notebook.cells = [code(SETUP.format(folder=str(tmp_path))), *own, *checks.values()]
    client = nbclient.NotebookClient(notebook, timeout=900, km=kernel)
    try:
        client.execute()
    finally:
        client.kc.stop_channels()

    drawing = [cell for cell in own if cell.cell_type == "code" and re.search(r"\bplots?[.(]", cell.source)]
    shown = [cell for cell in drawing if any("image/png" in each.get("data", {}) for each in cell.outputs)]
    printed = {phrase: "".join(each.text for each in cell.outputs) for phrase, cell in checks.items()}
    assert [phrase for phrase, text in printed.items() if text != "True\n"] == []
    assert shown == drawing != []


@pytest.mark.parametrize("name", sorted({*CLAIMS, *(path.stem for path in NOTEBOOKS)}))
def test_claims_are_quoted_from_the_notebook(name: str) -> None:
    """A sentence cannot change without its check."""
    prose = text_of(ROOT / "notebooks" / f"{name}.ipynb", "markdown")

    assert [phrase for phrase in CLAIMS[name] if phrase not in prose] == []


@pytest.mark.parametrize("path", NOTEBOOKS, ids=lambda path: path.stem)
def test_notebook_has_no_outputs_and_no_test_code(path: Path) -> None:
    """Without outputs, a change is a diff that can be read. (nbstripout in `make lint test` knows more.)"""
    assert [cell for cell in cells_of(path, "code") if cell["outputs"] or cell["execution_count"]] == []
    assert re.findall(r"\b(?:assert|tempfile|schema)\b", text_of(path, "code")) == []
