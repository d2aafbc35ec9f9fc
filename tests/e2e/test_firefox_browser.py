"""The demo's page and a lesson in a second browser."""

import json
import os
import shutil
import subprocess

import pytest

from leadersim import compare, report
from sim.scenario import find
from tests.e2e.playing import TOKEN, serving
from tests.support.paths import ROOT

FIREFOX = shutil.which("firefox-esr") or shutil.which("firefox")
IS_INSTALLED = FIREFOX and (ROOT / "page" / "node_modules" / "puppeteer-core").exists()

pytestmark = [pytest.mark.slow, pytest.mark.browser]


@pytest.mark.skipif(not IS_INSTALLED and not os.environ.get("CI"), reason="run make -C page browser")
def test_firefox_shows_the_demo_and_plays_a_lesson(tmp_path):
    demo = compare("comparison", ["raft", "lease", "zookeeper"], seeds=2, jobs=1)
    printed = demo.as_dict()["text"]["figures"][0]["rows"]
    (tmp_path / "demo.html").write_text(report(demo))
    for server in serving(find("09-pause")[0]):
        addresses = (tmp_path / "demo.html").as_uri(), f"{server.address}#token={TOKEN}"
        command = ["node", ROOT / "page" / "firefox.mjs", FIREFOX, *addresses]
        seen = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout)

    assert len(printed) == 6 * 3
    assert seen["rows"] == [row[1:] for row in printed]
    assert seen["bar_width"] > 10
    assert seen["right_edge"] <= 390
    assert "leader" in seen["leader"]
    assert "Your prediction was right" in seen["answer"]
    assert "accepts a stale write" in seen["log"]
    assert seen["errors"] == []
