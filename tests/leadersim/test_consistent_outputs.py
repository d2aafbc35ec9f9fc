"""The terminal, notebooks and the report say the same of the same runs."""

from __future__ import annotations

import json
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
    """Two faults, eight runs: median and maximum of the times after each, and the mean downtime."""
    runs = tmp_path / "runs"
    assert status([*RUN, "--jobs", "1", "--out", str(runs)]) == 0
    terminal = capsys.readouterr().out
    assert status([*RUN, "--jobs", "1", "--json"]) == 0
    (configuration,) = json.loads(capsys.readouterr().out)["configurations"]
    notebook = tables.distributions(runs).dropna(subset="fault")
    page = leadersim.report(runs)

    assert sorted(zip(notebook["fault"], notebook["metric"], strict=True)) == [
        (fault, metric) for fault in (0, 1) for metric in ("election_time", "failover_time")
    ]
    for row, told in zip(notebook.to_dict("records"), configuration["distributions"], strict=False):
        numbers = [row["p50"], row["max"]]
        assert numbers == [told["p50"]["value"], told["max"]["value"]]
        if row["metric"] == "election_time":  # a failover that takes hardly longer has no row
            texts = [format_duration(number * SECOND) for number in numbers]
            (line,) = [each for each in terminal.splitlines() if each.startswith(f"    {row['cause']}")]
            assert [text in line for text in texts] == [True, True]
            assert "".join(f'<td class="number">{text}</td>' for text in texts) in page
    downtime_s = tables.runs(runs)["downtime"].mean()
    assert configuration["means"]["downtime"]["value"] == pytest.approx(downtime_s)
