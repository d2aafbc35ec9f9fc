"""A result in real JupyterLab, which hides, restyles and sanitises outputs as no plain page does."""

import json
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import nbformat
import psutil
import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook, new_output

from analysis.examples import split_brain
from analysis.render import Answer, Column, Table, html
from tests.e2e.browsing import Page
from tests.support.paths import ROOT

pytestmark = [pytest.mark.slow, pytest.mark.browser]

SHOW_RESULT = "import leadersim\nleadersim.examples.split_brain()"
TOKEN = "test"
CARD = html.card(
    Answer("Costs $5 to $10", figures=[Table([Column("availability", short_title="avail.")], [["99%"]])])
)
SERVER_OPTIONS = (
    "--no-browser",
    "--allow-root",
    "--ip=127.0.0.1",
    "--port=0",
    f"--IdentityProvider.token={TOKEN}",
    "--LabApp.expose_app_in_browser=True",  # as `jupyterapp`, through which the test gives commands
    "--LanguageServerManager.autodetect=False",  # it would start npm
    "--LabApp.news_url=",  # this and the next two would use the network
    "--LabApp.check_for_updates_class=jupyterlab.NeverCheckForUpdate",
    "--LabApp.extension_manager=readonly",
)
IS_RENDERED = "element => element.checkVisibility({ contentVisibilityAuto: true })"
# Whether the frame of the timeline is exactly as high as its content, and the colour scheme of that.
DESCRIBE_FRAME = """frame => ({
  fits: frame.offsetHeight > 0 && frame.offsetHeight === frame.contentDocument.body.scrollHeight,
  scheme: frame.contentDocument.documentElement.style.colorScheme,
})"""


@pytest.fixture(scope="module")
def home(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the folder that has the notebooks, and all settings and state of Jupyter."""
    return tmp_path_factory.mktemp("jupyterlab")


@pytest.fixture(scope="module")
def address(home: Path) -> Iterator[str]:
    """Start a server on a free port, and return its address."""
    runtime = home / "runtime"
    environment = {
        "PATH": os.environ["PATH"],
        "HOME": str(home),
        "JUPYTER_RUNTIME_DIR": str(runtime),
        "PYTHONPATH": str(ROOT),
    }
    command = [sys.executable, "-m", "jupyterlab", *SERVER_OPTIONS]
    with subprocess.Popen(command, cwd=home, env=environment) as server:
        try:
            # The server writes this page after the JSON file that has its address.
            deadline = time.monotonic() + 120
            while not any(runtime.glob("jpserver-*-open.html")):
                assert server.poll() is None, "JupyterLab did not start; run make -C page browser"
                assert time.monotonic() < deadline, "JupyterLab did not start in time"
                time.sleep(0.05)
            yield json.loads((runtime / f"jpserver-{server.pid}.json").read_text())["url"]
        finally:
            # A graceful shutdown can hang for good if a kernel is still starting.
            kill_with_children(server)


def kill_with_children(server: subprocess.Popen[bytes]) -> None:
    if server.poll() is not None:
        return
    process = psutil.Process(server.pid)
    process.suspend()  # so that it starts no further kernel
    for child in process.children(recursive=True):
        with suppress(psutil.NoSuchProcess):
            child.kill()
    process.kill()


def write_notebook(path: Path, *cells: Any) -> None:
    kernel = {"name": "python3", "display_name": "Python"}
    nbformat.write(new_notebook(cells=list(cells), metadata={"kernelspec": kernel}), path)


class Lab(Page):
    """JupyterLab with one open notebook, in a workspace that no other test has used."""

    def __init__(self, browser: Any, address: str, notebook: Path) -> None:
        super().__init__(
            browser, f"{address}lab/workspaces/{notebook.stem}?token={TOKEN}", allowed=(address,)
        )
        self.page.wait_for_function("window.jupyterapp")
        self.page.evaluate("async () => { await jupyterapp.restored; }")
        self.open(notebook)

    def execute(self, command: str, **arguments: str) -> None:
        """Give one of the commands that are behind JupyterLab's menus."""
        script = "async ([command, options]) => { await jupyterapp.commands.execute(command, options); }"
        self.page.evaluate(script, [command, arguments])

    def open(self, notebook: Path) -> None:
        """Bring the tab of a notebook to the front."""
        self.execute("docmanager:open", path=notebook.name)
        self.page.evaluate("jupyterapp.shell.currentWidget.context.ready")

    def change_theme(self, scheme: str) -> None:
        """Switch to the "light" or the "dark" theme, and wait until the timeline has noticed."""
        self.execute("apputils:change-theme", theme=f"JupyterLab {scheme.title()}")
        self.until(lambda: self.describe_timeline()["scheme"] == scheme)
        self.page.locator("#jupyterlab-splash").wait_for(state="detached")

    def describe_timeline(self) -> dict[str, object]:
        return dict(self.page.locator(".leadersim iframe").evaluate(DESCRIBE_FRAME))

    def scroll_to(self, pixels: int) -> None:
        script = "pixels => { jupyterapp.shell.currentWidget.content.outerNode.scrollTop = pixels; }"
        self.page.evaluate(script, pixels)


def test_a_timeline_survives_a_change_of_theme(browser: Any, address: str, home: Path) -> None:
    """JupyterLab does not lay out what is out of sight, so a timeline cannot measure itself then."""
    notebook = home / "trusted.ipynb"
    long_cells = [new_markdown_cell("A paragraph.\n\n" * 40) for _ in range(8)]
    show_card = f"import IPython\ndisplay(IPython.display.HTML({CARD + '<p>$x$</p>'!r}))\n"
    write_notebook(notebook, new_code_cell(show_card + SHOW_RESULT), *long_cells)
    lab = Lab(browser, address, notebook)
    frame = lab.page.locator(".leadersim iframe")

    lab.page.evaluate("jupyterapp.shell.currentWidget.sessionContext.ready")
    lab.execute("notebook:run-cell-and-select-next")  # the selected cell is always laid out
    frame.content_frame.locator(".lanes > svg").wait_for()
    lab.until(lambda: lab.describe_timeline() == {"fits": True, "scheme": "light"})
    assert not lab.page.locator(".static-timeline").is_visible()

    # MathJax typesets the formula that follows a card, but not the dollar signs within it.
    lab.page.locator("p mjx-container").wait_for()
    assert lab.page.locator(".leadersim h3").first.inner_text().startswith("Costs $5 to $10")

    # Behind another tab.
    lab.execute("launcher:create")
    lab.until(lambda: not frame.evaluate(IS_RENDERED))
    lab.change_theme("dark")
    lab.open(notebook)
    lab.until(lambda: lab.describe_timeline() == {"fits": True, "scheme": "dark"})

    # Scrolled out of view.
    lab.scroll_to(100_000)
    lab.until(lambda: not frame.evaluate(IS_RENDERED))
    lab.change_theme("light")
    lab.scroll_to(0)
    lab.until(lambda: lab.describe_timeline() == {"fits": True, "scheme": "light"})


def test_an_untrusted_notebook_shows_a_static_timeline(browser: Any, address: str, home: Path) -> None:
    """JupyterLab does not trust outputs that somebody else saved, and removes their frames and scripts."""
    notebook = home / "untrusted.ipynb"
    saved = new_output("display_data", {"text/html": split_brain()._repr_html_()})
    other = new_output("display_data", {"text/html": CARD})
    write_notebook(notebook, new_code_cell(SHOW_RESULT, outputs=[saved, other]))
    cards = Lab(browser, address, notebook).page.locator(".leadersim")
    card = cards.first
    timeline = card.locator(".static-timeline pre")
    timeline.wait_for()

    assert card.locator("iframe").count() == 0
    assert {"n1", "n2", "n3"} <= set(timeline.inner_text().split())
    assert "split brain" in timeline.inner_text()
    assert card.locator(".conclusion").is_visible()
    assert "leader-lanes" not in card.inner_text()  # the source of the frame must not appear as text
    assert cards.nth(1).locator("th").first.inner_text() == "availability"  # styles are removed too
