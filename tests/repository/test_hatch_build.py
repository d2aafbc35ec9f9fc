"""The wheel's modules import `leadersim._sim` where the checkout's import `sim`."""

import pytest

from hatch_build import moved_inside


@pytest.mark.parametrize(
    ("source", "installed"),
    [
        ("from sim import run", "from leadersim._sim import run"),
        (
            "from sim.rng.streams import Seed  # from sim",
            "from leadersim._sim.rng.streams import Seed  # from sim",
        ),
        ("from  protocols.api import (\n    sim,\n)", "from  leadersim._protocols.api import (\n    sim,\n)"),
        ("import sim.rng.streams as rng", "import leadersim._sim.rng.streams as rng"),
        (
            "def f():\n    'é'; import analysis as a; x",
            "def f():\n    'é'; import leadersim._analysis as a; x",
        ),
        # The name `sim` goes on standing for the package.
        (
            "import os, sim.rng.streams, re",
            "import os, leadersim._sim.rng.streams, leadersim._sim as sim, re",
        ),
    ],
)
def test_imports_of_the_parts_go_through_leadersim(source: str, installed: str) -> None:
    assert moved_inside(source.encode()).decode() == installed


@pytest.mark.parametrize(
    "source",
    [
        "from simpy import Environment",
        "from leadersim._sweep import sim",
        "import simpy, numpy.sim",
        '"""Example.\n\nfrom sim import run\n"""\ntext = "import sim"  # import sim',
        "def f():\n    yield from sim.x\n    raise ValueError from sim",
    ],
)
def test_other_source_text_is_not_rewritten(source: str) -> None:
    assert moved_inside(source.encode()).decode() == source
