"""`check` and `run` apply the same rules to settings: what one recommends, the other accepts."""

from pathlib import Path
from typing import Any

import pytest

import leadersim
from leadersim._addons.check.deployment import deployments_of
from leadersim._addons.check.election import Options
from leadersim._addons.check.readers import read
from leadersim._run.loading import load
from protocols.api import MS
from tests.support.broken_rules import PRODUCTS, broken, far_apart


@pytest.mark.parametrize("product", PRODUCTS)
def test_check_and_run_agree_on_the_rule_and_its_fix(product: str, tmp_path: Path) -> None:
    code, text, protocol = PRODUCTS[product]
    (tmp_path / "file").write_text(text)
    options: dict[str, Any] = {"session_timeout": "10s"} if product == "zookeeper" else {}
    checked = leadersim.check(tmp_path / "file", members=3, rtt="300ms", detail="findings", **options)
    scenario = far_apart(protocol)
    found = broken(scenario)

    assert found[0].code == code
    assert [(each.code, each.fields["fix"]) for each in checked.findings if each.is_broken_rule] == [
        (each.code, each.fields["fix"]) for each in found
    ]
    assert broken(load(scenario, found[0].fields["set"])) == []


@pytest.mark.parametrize("product", PRODUCTS)
def test_run_accepts_what_check_may_recommend(product: str, tmp_path: Path) -> None:
    (tmp_path / "file").write_text(PRODUCTS[product][1])
    sizes = ("members=3", "servers=3") if product == "patroni" else ("members=3",)
    (deployment,) = deployments_of(read([str(tmp_path / "file")], Options(sizes, rtt=300 * MS)))
    assert deployment is not None
    candidates = next(deployment.system.candidates(0))

    assert candidates
    assert [each for each in candidates if broken(far_apart(each.block()))] == []
