"""`vary` takes computed values, labelled values and lists of points."""

from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest
from scipy import stats

import leadersim
from leadersim.errors import UserError

BASE = {"duration": "500ms", "protocol": "raft"}
POINTS = [{"timeout": 0.1, "nodes": 3}, {"timeout": 0.2, "nodes": 5}]


def sweep(**arguments: Any) -> leadersim.Sweep:
    return leadersim.sweep(BASE, seeds=1, jobs=1, **arguments)


def test_floats_are_labelled_with_units_and_come_back_as_numbers() -> None:
    result = sweep(vary={"timeout": np.linspace(0.1, 0.3, 3)})

    assert [summary.varied["timeout"] for summary in result._summaries] == ["100ms", "200ms", "300ms"]
    assert result.runs["timeout"].tolist() == [0.1, 0.2, 0.3]


@pytest.mark.parametrize(
    ("path", "values", "numbers"),
    [
        ("timeout", ["150ms", "1s"], [0.15, 1]),
        ("loss", ["0%", "2.5%"], [0, 0.025]),
        ("network.bandwidth", ["10Mbit/s", "1MB/s"], [10**7, 8 * 10**6]),
    ],
)
def test_a_column_of_the_results_can_be_varied_again(
    path: str, values: list[str], numbers: list[float]
) -> None:
    first = sweep(vary={path: values}).runs
    column = first[path.replace(".", "_")]

    assert column.tolist() == numbers
    assert sweep(vary={path: column}).runs["digest"].tolist() == first["digest"].tolist()


def test_whole_floats_are_counts_even_where_nodes_stands_for_another_setting() -> None:
    result = sweep(protocols=["redis-sentinel"], vary={"nodes": np.linspace(2, 4, 2)})

    assert [summary.varied["nodes"] for summary in result._summaries] == ["2", "4"]
    assert [values["protocol"]["replicas"] for values in result.scenarios] == [1, 3]


def test_a_ratio_and_a_percentage_from_one_array_give_equal_columns() -> None:
    noisy = [0.1 + 0.2]
    runs = sweep(protocols=["lease"], vary={"drift": noisy, "protocol.rate_bound": noisy}).runs

    assert runs[["drift", "protocol_rate_bound"]].to_numpy().tolist() == [[0.3, 0.3]]


def test_the_label_of_a_protocol_has_units() -> None:
    blocks = [{"name": "raft", "timeout": 0.1}, {"name": "raft", "timeout": 0.2}]

    for result in (sweep(protocols=blocks), sweep(vary={"protocol": blocks})):
        assert result.runs["protocol"].tolist() == ["raft timeout=100ms", "raft timeout=200ms"]


def test_a_protocol_in_text_is_not_read_as_python_values() -> None:
    """That would also import its module before `--dry-run` or `trusted` has had a say."""
    with pytest.raises(UserError, match="without a unit"):
        sweep(protocols=["{protocol: {name: raft, timeout: 0.3}, workload: external-store}"])


def test_a_timeout_that_one_protocol_refuses_is_reported_with_its_unit() -> None:
    result = leadersim.compare(BASE, ["raft", "etcd"], vary={"timeout": [0.1, 5.0]}, seeds=1, jobs=1)

    assert result.notices[0].fields["vary"] == {"timeout": "100ms"}
    assert result.runs["timeout"].tolist() == [0.1, 5.0, 5.0]


@pytest.mark.parametrize("points", [POINTS, pd.DataFrame(POINTS)])
def test_points_are_not_combined(points: Any) -> None:
    result = sweep(vary=points)

    assert result.runs[["timeout", "nodes"]].to_dict("records") == POINTS
    assert [values["protocol"]["nodes"] for values in result.scenarios] == [3, 5]


def test_rows_of_the_results_can_be_used_as_points() -> None:
    faulty = BASE | {"faults": [{"at": "100ms", "crash": "n1"}]}
    vary = {"protocol.heartbeat_interval": [0.02, 0.04], "faults.0.at": [0.2, 0.3]}
    chosen = leadersim.sweep(faulty, seeds=1, jobs=1, vary=vary).runs.iloc[1:3]
    again = leadersim.sweep(
        faulty, seeds=1, jobs=1, vary=chosen[["protocol_heartbeat_interval", "faults_0_at"]]
    )

    assert again.runs["digest"].tolist() == chosen["digest"].tolist()


def test_labels_name_the_values_in_saved_tables_too(tmp_path: Path) -> None:
    sweep(vary={"latency": {"WAN": stats.expon(0.02, 0.01), "LAN": 0.001}}, out=tmp_path)
    saved = leadersim.read(tmp_path)
    assert isinstance(saved, leadersim.Sweep)

    assert saved.runs["latency"].tolist() == ["WAN", "LAN"]
    assert (
        saved.result(saved.runs.iloc[1]).digest
        == leadersim.run(BASE, seed=0, overrides=["latency=1ms"]).digest
    )


def test_numbers_as_labels_stay_numbers() -> None:
    latencies = {shape: stats.gamma(shape, scale=0.001) for shape in np.linspace(1, 2, 3)}

    assert sweep(vary={"latency": latencies}).runs["latency"].tolist() == [1.0, 1.5, 2.0]


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (POINTS, {"timeout": [0.1, 0.2], "nodes": [3, 5]}),
        ({"latency": {"LAN": 0.001}}, {"latency": {"LAN": 0.002}}),
        ({"latency": {"LAN": 0.001}}, {"latency": {"WAN": 0.001}}),
    ],
)
def test_a_sweep_is_not_resumed_with_other_points_or_labels(first: Any, second: Any, tmp_path: Path) -> None:
    sweep(vary=first, out=tmp_path)

    assert sweep(vary=first, out=tmp_path, resume=True).runs["seed"].size
    with pytest.raises(UserError, match="cannot be resumed"):
        sweep(vary=second, out=tmp_path, resume=True)


@pytest.mark.parametrize(
    ("vary", "complaint"),
    [
        ([], "at least one point"),
        ([{}], "at least one setting"),
        (pd.DataFrame({"timeout": []}), "at least one point"),
        ([0.1, 0.2], "a list or a DataFrame of points"),
        ([POINTS[0], POINTS[0]], "two configurations would be named"),
        ([POINTS[0], {"timeout": 0.2}], "only some points set nodes"),
        ([{"protocol": "raft"}], "cannot choose the protocol"),
        ({"timeout": [0.1, "100ms"]}, "two configurations would be named"),
        ({"latency": {"empirical": [0.001, 0.002]}}, "is a single value"),
        ({"latency": [stats.expon(scale=0.001)]}, "label the values"),
    ],
)
def test_invalid_variations_are_refused(vary: Any, complaint: str) -> None:
    with pytest.raises(UserError, match=complaint):
        sweep(vary=vary)
