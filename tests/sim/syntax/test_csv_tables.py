"""CSV files of measured durations, and of round-trip times between regions in two layouts."""

from pathlib import Path

import pytest

from leadersim._run.loading import load
from protocols.api import MS
from sim.errors import ScenarioError
from sim.rng.distributions import Constant, Empirical
from sim.scenario import Scenario
from sim.syntax.links import Regions

LONG = "from,to,rtt_ms\neu,us,80.5\nus,eu,82\neu,eu,1\nus,us,0.5\nasia,eu,nonsense\n"
SQUARE = ",eu,us,asia\neu,1,80.5,\nus,82,0.5,nan\nasia,,7,1\n"


def load_with_tables(folder: Path, extra: str, **files: str) -> Scenario:
    """Load a small scenario from a folder with these CSV files."""
    for name, text in files.items():
        (folder / f"{name}.csv").write_text(text, encoding="utf-8")
    head = "warm_up: 0s\nname: small\ndescription: x\nduration: 30s\nprotocol: {name: raft, nodes: 3}\n"
    (folder / "x.yaml").write_text(head + extra, encoding="utf-8")
    return load(folder / "x.yaml")


def regions(folder: Path, matrix: str, place: str = "{all: eu, n1: us}") -> Regions:
    """Return the regions of a scenario with that matrix."""
    read = load_with_tables(folder, f"network: {{regions: {{matrix: rtt.csv, place: {place}}}}}", rtt=matrix)
    assert read.network.regions is not None
    return read.network.regions


def complaint(folder: Path, extra: str, **files: str) -> str:
    """Return the one mistake of a scenario, without the folder's name."""
    with pytest.raises(ScenarioError) as refused:
        load_with_tables(folder, extra, **files)
    (problem,) = refused.value.problems
    return f"{problem.line}: {problem.path}: {problem.message}".replace(f"{folder}/", "")


@pytest.mark.parametrize(
    "matrix",
    [
        LONG,
        SQUARE,
        LONG.replace(",", ";"),
        LONG.replace(",", "\t"),
        LONG.replace(",", " , ").replace("\n", "\r\n"),
        "# measured somewhere\n\n" + LONG,
        '"from","to","rtt_us"\n"eu","us","80500"\nus,eu,82000\neu,eu,1000\nus,us,500\n',
        "from,to,rtt_seconds\neu,us,0.0805\nus,eu,0.082\neu,eu,0.001\nus,us,0.0005\n",
        "From;To;RTT (µs)\neu;us;80500\nus;eu;82000\neu;eu;1000\nus;us;500\n",
        ",from,to,samples,rtt_ms\n0,eu,us,9,80.5\n1,us,eu,9,82\n2,eu,eu,9,1\n3,us,us,9,0.5\n",
        "region;us;eu\neu;80,5;1\nus;0,5;82\n;;\n",
        "Round-trip latency [s],eu,us\neu,0.001,0.0805\nus,0.082,0.0005\n",
        "eu,us\neu,1,80.5\nus,82,0.5\n",
        "\ufeff" + SQUARE,
    ],
)
def test_matrices(matrix: str, tmp_path: Path) -> None:
    """A matrix may have either shape, any separator and other units. Half of a round trip is one way."""
    read = regions(tmp_path, matrix)

    assert read.place == {"n1": "us", "n2": "eu", "n3": "eu"}
    assert read.one_way_ns == {
        ("us", "us"): 250_000,
        ("us", "eu"): 41 * MS,
        ("eu", "us"): 40_250_000,
        ("eu", "eu"): 500_000,
    }
    assert read.jitter == Constant(0)


def test_a_missing_direction_takes_the_time_of_the_opposite_one(tmp_path: Path) -> None:
    """Half a matrix is enough; within a region nothing measured means no time."""
    read = regions(tmp_path, "from,to,rtt_ms\neu,us,80\n")

    assert read.one_way_ns == {
        ("us", "us"): 0,
        ("us", "eu"): 40 * MS,
        ("eu", "us"): 40 * MS,
        ("eu", "eu"): 0,
    }


def test_the_round_trip_between_two_data_centres(tmp_path: Path) -> None:
    """A large matrix is read for the regions that are used: 200 names, two of them needed."""
    names = [f"r{i}" for i in range(200)]
    lines = [",".join([name, *(str(abs(i - j)) for j in range(200))]) for i, name in enumerate(names)]
    matrix = "\n".join([",".join(["", *names]), *lines])

    read = regions(tmp_path, matrix, "{all: r10, n1: r110}")

    assert read.one_way_ns["r110", "r10"] == 50 * MS
    assert len(read.one_way_ns) == 4


def test_an_inline_matrix_has_units(tmp_path: Path) -> None:
    """Round-trip times can stand in the scenario itself."""
    extra = "network: {regions: {matrix: {eu: {us: 80ms}}, place: {all: eu, n1: us}, jitter: 1ms}}"
    read = load_with_tables(tmp_path, extra).network.regions

    assert read is not None
    assert read.one_way_ns["us", "eu"] == 40 * MS
    assert read.jitter == Constant(MS)


@pytest.mark.parametrize(
    ("matrix", "place", "expected"),
    [
        (
            LONG,
            "{all: europe}",
            "6: network.regions.place.all: unknown region 'europe'; choose from eu, us, asia",
        ),
        (
            LONG,
            "{all: eu, n9: us}",
            "6: network.regions.place.n9: found 'n9', expected one of the nodes n1..n3",
        ),
        (
            LONG,
            "{all: eu, n1: asia}",
            "6: network.regions.matrix: rtt.csv, line 6: found text, expected a number",
        ),
        (
            SQUARE,
            "{all: eu, n1: asia}",
            "6: network.regions.matrix: found no round-trip time between 'asia' and 'eu'",
        ),
        ("", "{all: eu}", "6: network.regions.matrix: rtt.csv is empty"),
        (
            "a,b\n1,2\n",
            "{all: eu}",
            "6: network.regions.matrix: rtt.csv: expected from,to,rtt_ms in the first line, or a square with "
            "the same names on top and left, without a title or row numbers",
        ),
        (
            "from,to,rtt_ms\neu,us\n",
            "{all: eu}",
            "6: network.regions.matrix: rtt.csv, line 2: found 2 cells, expected from, to and a time",
        ),
        (
            "from,to,rtt_ms\neu,us,1\neu,us,2\n",
            "{all: eu}",
            "6: network.regions.matrix: rtt.csv, line 3: found eu to us a second time",
        ),
        (
            "from,to,rtt_ms\neu,eu,-1\n",
            "{all: eu}",
            "6: network.regions.matrix: rtt.csv, line 2: found -1, expected a time that is not negative",
        ),
        (
            "from,to,rtt_ms\neu,eu,1e30\n",
            "{all: eu}",
            "6: network.regions.matrix: rtt.csv, line 2: found 1e30, more than the limit of 10 years",
        ),
    ],
)
def test_bad_matrices(matrix: str, place: str, expected: str, tmp_path: Path) -> None:
    """A mistake in a file names the file and its line, at the key that names the file."""
    extra = f"network: {{regions: {{matrix: rtt.csv, place: {place}}}}}"

    assert complaint(tmp_path, extra, rtt=matrix) == expected


def test_a_missing_file_is_named(tmp_path: Path) -> None:
    """Files are looked for beside the scenario."""
    extra = "network: {regions: {matrix: nowhere.csv, place: {all: eu}}}"

    assert complaint(tmp_path, extra) == (
        "6: network.regions.matrix: cannot read nowhere.csv: No such file or directory"
    )


@pytest.mark.parametrize(
    ("written", "text", "expected"),
    [
        ("data.csv", "latency_ms\n2\n1.5\n", (1_500_000, 2_000_000)),
        ("data.csv", "run,fsync_us,mean\n1,30,x\n2,10,x\n", (10_000, 30_000)),
        ("{file: data.csv, column: b_ms}", "a_ms,b_ms\n1,2\n3,4\n", (2 * MS, 4 * MS)),
        ("{file: data.csv, column: value, unit: ms}", "name,value\nx,1\ny,\nz,0.0000001\n", (0, MS)),
        ("{file: data.csv, unit: s}", "1\n2\n", (1000 * MS, 2000 * MS)),
        ("{file: data.csv, column: v, unit: us}", "v\n1\n", (1000,)),
        ("{file: data.csv, unit: ms}", "# pandas\n,latency_ms\n0,70\n1,80\n", (70 * MS, 80 * MS)),
        ("data.csv", "Pause (ms)\n2\n", (2 * MS,)),
        ("data.csv", "RTT (µs)\n2\n", (2000,)),
        ("data.csv", "rtt_seconds\n2\n", (2000 * MS,)),
        ("data.csv", "pause_min\n2\n", (120_000 * MS,)),
        ("{file: data.csv, column: rtt_min, unit: ms}", "rtt_min,rtt_max\n2,3\n", (2 * MS,)),
        ("data.csv", "requests_per_s,d,wait_ms\n9,x,2\n", (2 * MS,)),
        ("data.csv", "timestamp,icmp_seq,host,Loss (%),rtt_ms\n1700000000,1,10.0.0.1,0,2\n", (2 * MS,)),
        ("{file: data.csv, column: latency, unit: ms}", "latency,jitter_ms\n70,1.5\n", (70 * MS,)),
        ("data.csv", "host,rtt_ms\nams,1\nfra,2\nlon,3\ndub,6\n", (MS, 2 * MS, 3 * MS, 6 * MS)),
        ("data.csv", "host,total_ms\ntotal-01,1\nsumatra,2\n", (MS, 2 * MS)),
        ("data.csv", "sep=;\nrun;pause_ms;\n1;0,5;\n2;1,250;\n;;\n", (500_000, 1_250_000)),
    ],
)
def test_measured_values(written: str, text: str, expected: tuple[int, ...], tmp_path: Path) -> None:
    """The unit is in the header or said; values are sorted and rounded to nanoseconds."""
    extra = f"disk: {{fsync: {{empirical: {written}}}}}"

    assert load_with_tables(tmp_path, extra, data=text).disk.fsync == Empirical(expected)


@pytest.mark.parametrize(
    ("written", "text", "expected"),
    [
        (
            "data.csv",
            "a_ms,b_ms\n1,2\n",
            "data.csv: found 2 columns that may hold the values; set `column:` to one of 'a_ms', 'b_ms'",
        ),
        (
            "data.csv",
            "latency\n1\n",
            "data.csv: the values have no unit; set `unit:` to one of ns, us, ms, s, min, h, d",
        ),
        (
            "{file: data.csv, column: c_ms}",
            "a_ms,b_ms\n1,2\n",
            "data.csv: found no columns called 'c_ms'; set `column:` to one of 'a_ms', 'b_ms'",
        ),
        (
            "{file: data.csv, column: a}",
            "a\n1\n",
            "data.csv: the values have no unit; set `unit:` to one of ns, us, ms, s, min, h, d",
        ),
        ("data.csv", "latency_ms\n", "data.csv has no values"),
        ("data.csv", "latency_ms\nfast\n", "data.csv, line 2: found text, expected a number"),
        ("{file: data.csv, unit: ms}", "a\nx\n", "data.csv, line 2: found text, expected a number"),
    ],
)
def test_bad_measured_values(written: str, text: str, expected: str, tmp_path: Path) -> None:
    """A file that cannot be used says which file, where, and what to say instead."""
    extra = f"disk: {{fsync: {{empirical: {written}}}}}"

    assert complaint(tmp_path, extra, data=text) == f"6: disk.fsync.empirical: {expected}"


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("run,latency\n1,70\n", "set `column:` to one of 'run', 'latency'"),
        ("rtt_min,rtt_max\n1,2\n", "set `column:` to one of 'rtt_min', 'rtt_max'"),
        ("latency_us\n70\n", "the header says us, but `unit:` says ms"),
        ("0,5\n1,5\n", "no header"),
        ("pause_ms\n0,5\n", "write numbers without commas"),
        ("0\n70\n80\n", "pandas"),
        ("pause_ms\n1\ninf\n", "line 3: found inf"),
        ("inf\n1\n", "line 1: found inf"),
        ('pause_ms\n"1,250"\n', "thousands separator"),
        ("run;pause_ms\n1;450\n2;8.000\n", "thousands separator"),
        ("run;pause_ms\n1;0,5\n2;8.25\n", "one with a point"),
        ("pause_ms\n120\n1.250\n980\n", "thousands separator"),
        ("run,pause_ms\n1,5\nAll,5\n", "line 3: found a total"),
        ("run;pause_ms\n1;5\n2;0,5\n3;7\nGesamtergebnis;12,5\n", "line 5: found a total"),
        ("run,pause_ms\n1,5\nTotal,5\n", "line 3: found a total"),
        ("host,rtt_ms\nTotal,300\nams,100\nfra,200\n", "line 2: found a total"),
        ("host,rtt_ms\nams,1\nams Total,1\nfra,2\n", "line 3: found a total"),
        ("rtt_ms,host\n1,ams\n2,AVG (all hosts):\n3,fra\n", "line 3: found a total"),
        ("latency,jitter_ms\n70,1.5\n", "set `column:` to one of 'latency', 'jitter_ms'"),
        ("jitter_ms,p50\n1,\n2,70\n", "set `column:` to one of 'jitter_ms', 'p50'"),
        ("latency,jitter_ms\n70 ms,1.5\n", "set `column:` to one of 'latency', 'jitter_ms'"),
        ("Report,\nrun,pause_ms\n1,5\n", "remove any title"),
    ],
)
def test_ambiguous_measurements_are_refused(text: str, cause: str, tmp_path: Path) -> None:
    extra = "disk: {fsync: {empirical: {file: data.csv, unit: ms}}}"

    assert cause in complaint(tmp_path, extra, data=text)


@pytest.mark.parametrize(
    ("matrix", "cause"),
    [
        *[
            (f"from,to,{word}_us\neu,us,1\n", "write rtt_us")
            for word in ("latency", "delay", "owd", "one_way")
        ],
        ("Latency,eu,us\neu,0,1\nus,1,0\n", "write rtt_ms"),
        ("from,to,rtt_min\neu,us,1\n", "minutes or the minimum"),
        ("from,to,rtt\neu,us,1\n", "no known unit"),
        ("from,to,rtt_ticks\neu,us,1\n", "no known unit"),
        ("rtt_ticks,eu,us\neu,0,1\nus,1,0\n", "no known unit"),
        ("from,to,p50_ms,p99_ms\neu,us,1,2\n", "keep only one of 'p50_ms', 'p99_ms'"),
        ("from,to,rtt,jitter_ms\neu,us,80,2\n", "keep only one of 'rtt', 'jitter_ms'"),
        ("from,to,rtt_ms\nTotal,,80\neu,us,80\n", "line 2: found a total"),
        (",eu,us\neu,0,80\nus,80,0\nSum,80,80\n", "line 4: found a total"),
        ("from,to,rtt_ms\neu,us,80,5\n", "write numbers without commas"),
        ("from,to,rtt_ms\neu,us,inf\nus,eu,80\n", "line 2: found inf"),
        (",eu,us\neu,0,80\nus,0\n", "line 3: found too few cells"),
    ],
)
def test_ambiguous_matrices_are_refused(matrix: str, cause: str, tmp_path: Path) -> None:
    extra = "network: {regions: {matrix: rtt.csv, place: {all: eu, n1: us}}}"

    assert cause in complaint(tmp_path, extra, rtt=matrix)


def test_a_file_that_is_no_table_is_not_quoted(tmp_path: Path) -> None:
    found = complaint(tmp_path, "disk: {fsync: {empirical: data.csv}}", data="user,hunter2\nroot,x\n")

    assert "expected one line of headers" in found
    assert "hunter2" not in found


def test_negative_lengths_are_refused(tmp_path: Path) -> None:
    """A measured length below zero is a mistake in the data."""
    found = complaint(tmp_path, "disk: {fsync: {empirical: data.csv}}", data="latency_ms\n-1\n2\n")

    assert "found values from -1000000 to 2000000, outside the limits" in found


def test_a_frequency_table_is_not_read_as_samples(tmp_path):
    table = "latency_ms,count\n10,1\n300,998\n"

    assert "how often" in complaint(tmp_path, "network: {latency: {empirical: a.csv}}", a=table)
