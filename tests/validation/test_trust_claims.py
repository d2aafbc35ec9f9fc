"""The statements about calibration in the README and the accuracy page follow from the measured data."""

import re
from collections.abc import Iterator
from pathlib import Path
from statistics import median, median_low

import pytest
import yaml

import leadersim
from protocols.api import MS, SECOND
from sim.accuracy import load_protocols
from tests.support.paths import ROOT
from tests.support.scenarios import scenario_file
from validation.calibration.measured import CONSUL, OWN, UNSEEN, Group, read, third
from validation.calibration.models import experiment

ACCURACY, README = ROOT / "docs" / "reference" / "accuracy.md", ROOT / "README.md"
COMPARISONS = ROOT / "validation" / "comparisons.md"
OWN_FILES = {
    "nomad-cluster": "nomad.csv",
    "vault-cluster": "vault.csv",
    "consul-lock": "consul_lock.csv",
    "patroni": "patroni.csv",
    "redis-sentinel": "sentinel.csv",
}
"""The measurements that the tests of these protocols compare them with."""


def prose(page: Path) -> str:
    """Return the text of a page without its line breaks."""
    return " ".join(page.read_text("utf-8").split())


def table(page: Path, header: str) -> Iterator[list[str]]:
    """Yield the cells of each row of the table whose header line starts with `header`."""
    block = next(each for each in page.read_text("utf-8").split("\n\n") if each.startswith(header))
    for line in block.splitlines()[2:]:
        yield [cell.strip() for cell in line.split("|")[1:-1]]


def failovers_ms(group: Group) -> list[float]:
    """Return the measured time to a new leader of each trial."""
    return [float(trial["leader_ms"]) for trial in group.trials]


def repeated() -> list[tuple[Group, Group]]:
    """Return the pairs of runs with the same system, size, fault and settings, one from each file."""
    return [
        (first, second)
        for first in read(OWN)
        for second in read(UNSEEN)
        if (first.system, first.members, first.fault, first.settings)
        == (second.system, second.members, second.fault, second.settings)
    ]


def measured_protocols() -> set[str]:
    """Return the protocols that the calibration runs for the measured data."""
    groups = read(OWN) + read(UNSEEN) + read(CONSUL)
    scenarios = {series.scenario for group in groups for series in experiment(group).series}
    files = map(scenario_file, scenarios)
    calibrated = {yaml.safe_load(file.read_text("utf-8"))["protocol"]["name"] for file in files}
    return calibrated | {name for name, file in OWN_FILES.items() if OWN.with_name(file).exists()}


def test_the_difference_between_real_runs_is_that_of_the_data() -> None:
    """The page says that one setting was measured twice, and by how much its medians differ."""
    [pair] = repeated()
    low, high = sorted(median(failovers_ms(run)) for run in pair)

    assert f"medians of {high:.0f} ms and {low:.0f} ms" in prose(ACCURACY)
    assert re.findall(r"differ by (?:up to )?(\d+) ?%", prose(ACCURACY)) == [f"{100 * (high / low - 1):.0f}"]


def test_settings_that_were_used_for_fitting_are_not_counted_as_new() -> None:
    """A later run that repeats an experiment of failover.csv is marked, and is not counted."""
    later, again = read(UNSEEN), [second for _, second in repeated()]
    marked = [row[4] for row in table(COMPARISONS, "| members |") if "repeated" in row[2]]

    assert f"in {len(later)} more runs" in prose(COMPARISONS)
    assert f"{len(later) - len(again)} of them have settings that are not in `failover.csv`" in prose(
        COMPARISONS
    )
    assert marked == [f"{median_low(failovers_ms(group)):.0f} ms" for group in again]


def test_measured_medians_are_those_of_the_data() -> None:
    """Each row of the two tables has the number of trials and the median of one measured run."""
    runs = [third(group, held_out=True) for group in read(OWN)] + read(UNSEEN)
    medians = [(len(run.trials), median_low(failovers_ms(run))) for run in runs]
    known = {(str(count), f"{ms:.{1 if ms < 10 else 0}f} ms") for count, ms in medians}
    shown = {(row[1], row[2]) for row in table(ACCURACY, "| what was done |")}
    shown |= {(row[3], row[4]) for row in table(COMPARISONS, "| members |")}

    assert shown <= known


def test_the_summaries_quote_the_largest_difference_of_the_further_experiments() -> None:
    largest = max(abs(int(row[6].strip("% "))) for row in table(COMPARISONS, "| members |"))

    assert f"simulated medians were within {largest} %" in prose(ACCURACY)
    assert f"not used for fitting, and were all within {largest}%" in prose(README)


def test_readme_quotes_the_largest_difference_of_the_held_out_trials() -> None:
    differences = [abs(int(row[4].strip("*% "))) for row in table(ACCURACY, "| what was done |")]
    *_, second, largest = sorted(differences)

    assert len(differences) == 9
    for claim in ("nine experiments", f"within {second}%", f"{largest}% too low"):
        assert claim in prose(README)


def test_readme_counts_the_bugs_that_were_found() -> None:
    page = ROOT / "docs" / "reference" / "bugs.md"
    rows = list(table(page, "| release | bug |"))

    assert [release.split()[0] for release, _, report in rows if report.startswith("[")] == ["kazoo"]
    assert len(rows) == 18
    for claim in ("found [eighteen bugs]", "one of them, in kazoo,"):
        assert claim in prose(README)


def test_the_guide_to_choosing_quotes_the_default_timeouts() -> None:
    raft, lease, zookeeper = (
        leadersim.from_dict({"warm_up": "0s", "duration": "1s", "protocol": name}).protocol.parameters
        for name in ("raft", "lease", "zookeeper")
    )
    low, high = raft.election_timeout

    assert [row[-1] for row in table(ROOT / "docs/concepts/choosing.md", "| | it needs |")] == [
        f"{low // MS} to {high // MS} ms",
        f"{lease.ttl // SECOND} s",
        f"{zookeeper.session_timeout // SECOND} s",
    ]


@pytest.mark.slow
def test_only_what_was_measured_is_said_to_be_compared_with_real_processes() -> None:
    """The claim needs data in validation/calibration."""
    claimed = {name for name, each in load_protocols().items() if "real processes" in each.compared_with}
    sentence = re.search(r"Some models, such as ([^.]+) were never compared", prose(README))

    assert claimed == measured_protocols()
    assert sentence
    assert set(re.findall(r"`(.+?)`", sentence[1])) <= load_protocols().keys() - claimed


def test_nothing_tells_users_to_install_leadersim_by_name() -> None:
    """The name is not on PyPI, so pip would find nothing, or a stranger's package."""
    by_name = re.compile(r"""(pip3?|pipx|uv tool|uv) (install|add)( [\w-]+)* \\?['"]?leadersim\b""")
    folders = ("docs", "notebooks", "scenarios", "leadersim", "sim", "analysis", "protocols", ".github")
    files = [*ROOT.glob("*.md"), *(path for folder in folders for path in (ROOT / folder).rglob("*"))]
    texts = (path for path in files if path.suffix in (".md", ".py", ".ipynb", ".yml", ".yaml"))

    assert [path for path in texts if by_name.search(path.read_text("utf-8"))] == []
