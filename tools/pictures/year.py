"""The plot of the guide to a design review."""

import yaml

import leadersim
from analysis import plots
from tools.documents.diagrams import FILE
from tools.pictures.svg import FOLDER


def draw() -> bytes:
    """Return the plot as SVG, for the guide's file and command."""
    files = dict(FILE.findall((FOLDER.parent / "guides" / "design-review.md").read_text("utf-8")))
    sweep = leadersim.compare(
        yaml.safe_load(files["controller.yaml"]),
        ["lease", "kubernetes"],
        vary={"timeout": ["5s", "10s", "30s"]},
        require="availability >= 99.95%",
    )
    return plots.render(lambda: plots.review(sweep))
