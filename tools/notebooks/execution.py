"""Execute a notebook so that the same code always gives the same file."""

import json
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import nbformat
from jupyter_client.manager import KernelManager
from nbclient import NotebookClient

ROOT = Path(__file__).parents[2]
NOTEBOOKS = sorted((ROOT / "notebooks").glob("*.ipynb"))
_WIDGET = "application/vnd.jupyter.widget-view+json"
_SETUP = """
import os, sys
sys.path.append({root!r})
os.chdir({folder!r})
%reset -f
import tools.notebooks.display
tools.notebooks.display.configure(get_ipython())
"""


@contextmanager
def start_kernel() -> Iterator[KernelManager]:
    """Provide a kernel for all notebooks, so that pandas and matplotlib are imported once."""
    manager = KernelManager(kernel_name="python3")
    manager.start_kernel()
    try:
        yield manager
    finally:
        manager.shutdown_kernel(now=True)


def execute(
    path: Path, kernel: KernelManager, claims: Iterable[str] = ()
) -> tuple[dict[str, Any], list[bool]]:
    """Run a notebook in an empty folder. Return its new JSON, and whether each expression then holds."""
    notebook, make_cell = nbformat.read(path, as_version=4), nbformat.v4.new_code_cell
    cells, checks = notebook.cells, [make_cell(f"print(bool({claim}))") for claim in claims]
    client = NotebookClient(
        notebook, km=kernel, timeout=900, record_timing=False, coalesce_streams=True, store_widget_state=False
    )
    with TemporaryDirectory() as folder:
        setup = make_cell(_SETUP.format(root=str(ROOT), folder=folder))
        notebook.cells = [setup, *cells, *checks]
        try:
            client.execute()
        finally:
            client.kc.stop_channels()

    notebook.cells = cells
    notebook.metadata.language_info = {"name": "python"}  # without the version
    for count, cell in enumerate((cell for cell in cells if cell.cell_type == "code"), start=1):
        # A widget works only while its kernel runs, and has a random identifier.
        cell.outputs = [output for output in cell.outputs if _WIDGET not in output.get("data", ())]
        for part in (cell, *cell.outputs):
            if "execution_count" in part:
                part.execution_count = count
    return json.loads(nbformat.writes(notebook)), [check.outputs[0].text == "True\n" for check in checks]
