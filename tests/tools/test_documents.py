"""The generated pages and the diagrams are current. `make fix` renews them, as does `--rewrite`."""

import inspect
import re
from pathlib import Path
from types import ModuleType

import pytest
from markdown_it import MarkdownIt

from analysis.render.catalogue import catalogue
from analysis.verdict.doubts import DOUBTS
from leadersim import config
from sim.faults import FAULTS
from tests.conftest import Golden
from tests.support.paths import DOCUMENTS
from tests.support.public_api import public_objects
from tools.documents import diagrams, doubts, python_api, reference
from tools.documents.markdown import format_cell, start_table
from tools.documents.promise import is_listed

DIAGRAMS = diagrams.find_diagrams()
OBJECTS = public_objects()


@pytest.mark.parametrize(
    "name",
    [pytest.param(name, marks=pytest.mark.slow if "python/" in name else ()) for name in reference.PAGES],
)
def test_the_reference_is_current(name: str, golden: Golden) -> None:
    golden.check(reference.FOLDER / f"{name}.md", reference.render_page(name))


@pytest.mark.parametrize("image", DIAGRAMS, ids=lambda image: image.stem)
def test_the_diagrams_are_current(image: Path, golden: Golden) -> None:
    golden.check(image, diagrams.draw_diagram(*DIAGRAMS[image]))


def test_each_image_of_lanes_is_one_diagram() -> None:
    """An image without a command or a caption would never be renewed, and get no player."""
    shown = sum(page.read_text("utf-8").count("pictures/lanes/") for page in DOCUMENTS)

    assert set(diagrams.FOLDER.iterdir()) == set(DIAGRAMS)
    assert shown == len(DIAGRAMS)


@pytest.mark.parametrize("module", python_api.MODULES, ids=lambda module: module.__name__)
def test_the_page_of_a_module_has_its_listed_names_and_no_others(module: ModuleType) -> None:
    text = (reference.FOLDER / f"{python_api.name_page(module)}.md").read_text("utf-8")
    prefix = f"{module.__name__}."
    headings = {prefix + name: prefix + name for name in module.__all__}
    for name in module.__all__:
        value = getattr(module, name)
        # The reference of scenario files describes these. Their methods are for the simulator.
        is_part_of_scenario = module is config or value in FAULTS.values()
        if inspect.isclass(value) and not is_part_of_scenario:
            members = [path for path in OBJECTS if path.startswith(f"{prefix}{name}.")]
            headings |= {path: path.removeprefix(prefix) for path in members}
    shown = re.findall(r"(?m)^(?:#+|\|) `([\w.]+)`", text)

    assert [path for path, heading in headings.items() if (heading in shown) != is_listed(path)] == []
    assert re.findall(r"model_config|Annotated|typing\.| at 0x", text) == []


@pytest.mark.parametrize(
    ("page", "name", "keys"),
    [
        ("config", "EtcdCluster", "protocols.md#etcd-cluster"),
        ("config", "JobScheduler", "protocols.md#job-scheduler"),
        ("config", "Ring", "protocols.md#ring"),
        ("faults", "Ring", "scenarios.md#ring"),
        ("config", "Disk", "scenarios.md#part-disk"),
        ("faults", "DiskFault", "scenarios.md#disk"),
    ],
)
def test_a_class_for_scenarios_links_to_its_own_keys(page: str, name: str, keys: str) -> None:
    lines = (reference.FOLDER / "python" / f"{page}.md").read_text("utf-8").splitlines()
    [row] = [line for line in lines if f"`leadersim.{page}.{name}`" in line]

    assert f"](../{keys})" in row


def test_a_description_is_shown_as_it_was_written() -> None:
    cell = format_cell("Writes <name>.json for $1 or $2,\n  2*3*4 and `a|<b>`.")
    html = MarkdownIt().enable("table").render(f"{start_table('meaning')}\n| {cell} |")

    assert "<td>Writes &lt;name&gt;.json for $1 or $2, 2*3*4 and <code>a|&lt;b&gt;</code>.</td>" in html


def test_the_table_of_doubts_is_up_to_date() -> None:
    assert doubts.PAGE.read_text("utf-8") == doubts.render_page(), "run make fix"
    assert {code for code, entry in catalogue().items() if entry.doubts} == DOUBTS.keys()
