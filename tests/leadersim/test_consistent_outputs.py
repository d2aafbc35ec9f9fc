"""The terminal, notebooks and the report say the same of the same runs."""

import json
import re
from pathlib import Path

import pytest

import leadersim
from analysis import tables
from analysis.formatting import format_duration
from leadersim._cli import status
from protocols.api import SECOND

RUN = ("run", "leader-crash", "--seeds", "8", "--set", "workload.rate=10/s")


@pytest.mark.slow
def test_all_outputs_agree_on_the_same_runs(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """Two faults, eight runs: median and maximum of the longest election, and the mean downtime."""
    runs = tmp_path / "runs"
    assert status([*RUN, "--jobs", "1", "--out", str(runs)]) == 0
    terminal = capsys.readouterr().out
    assert status([*RUN, "--jobs", "1", "--json"]) == 0
    (configuration,) = json.loads(capsys.readouterr().out)["configurations"]
    notebook = tables.distributions(runs).set_index("metric")
    page = leadersim.report(runs)

    in_json = {told["name"]: told for told in configuration["distributions"]}
    for metric in ("election_time", "failover_time"):
        told = in_json[metric]
        assert notebook.loc[[metric], ["p50", "max"]].to_numpy().tolist() == [
            [told["p50"]["value"], told["max"]["value"]]
        ]
    # A failover that takes hardly longer than its election has no row on the screen.
    texts = [format_duration(in_json["election_time"][key]["value"] * SECOND) for key in ("p50", "max")]
    (line,) = [each for each in terminal.splitlines() if "longest election" in each]
    assert [text in line for text in texts] == [True, True]
    assert re.search(r"longest election.*?" + ".*?".join(f">{text}<" for text in texts), page)
    downtime_s = tables.runs(runs)["downtime"].mean()
    assert configuration["means"]["downtime"]["value"] == pytest.approx(downtime_s)
