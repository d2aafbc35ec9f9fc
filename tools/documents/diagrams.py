"""The diagrams of runs in the pages. A page shows one as an image, followed by its caption in italics:

    ![The lanes](../pictures/lanes/fenced.svg "leadersim run late.yaml --set workload.fenced=true")

    *With a fence, the store rejects what the old leader writes.*

The title of the image is the command that gives the run, with `--seed` and `--set` if it needs them. Its
scenario is an example, or a file that the page shows. `make fix` draws the image, and the site replaces it
with a player (docs/_extensions/lanes.py).
"""

import re
import shlex
from argparse import ArgumentParser
from pathlib import Path

import leadersim
from leadersim._run.loading import loads
from sim.scenario import find
from tests.support.paths import DOCUMENTS, ROOT
from tools.pictures import lanes

FOLDER = ROOT / "docs" / "pictures" / "lanes"
DIAGRAM = re.compile(
    r'^!\[[^]]*\]\((?P<image>\S+) "leadersim run (?P<arguments>.+)"\)\n\n\*(?P<caption>(?:.+\n)*?.+)\*$',
    re.MULTILINE,
)
FILE = re.compile(r"^`([\w./-]+)`:\n\n```\w+\n(.*?)^```$", re.MULTILINE | re.DOTALL)
"""How a page shows a file: its name, a colon, a block."""


def find_diagrams() -> dict[Path, tuple[Path, str]]:
    """Return the page and the arguments of `leadersim run` for each image."""
    diagrams = {}
    for page in DOCUMENTS:
        for found in DIAGRAM.finditer(page.read_text("utf-8")):
            image = (page.parent / found["image"]).resolve()
            if image in diagrams:
                raise ValueError(f"{page}: another diagram is already called {image.name}")
            diagrams[image] = page, found["arguments"]
    return diagrams


def simulate(page: Path, arguments: str) -> leadersim.Result:
    """Return the run of a diagram."""
    parser = ArgumentParser(f"{page}: leadersim run")
    parser.add_argument("scenario")
    parser.add_argument("--seed", type=int)
    parser.add_argument("--set", action="append", default=[])
    options = parser.parse_args(shlex.split(arguments))
    files = dict(FILE.findall(page.read_text("utf-8")))
    text = files.get(options.scenario) or find([options.scenario])[0].read_text("utf-8")
    return leadersim.run(loads(text, overrides=options.set), seed=options.seed)


def draw_diagram(page: Path, arguments: str) -> str:
    """Return the image of a diagram as SVG."""
    return lanes.draw(simulate(page, arguments).metrics)
