"""Without a workload, faults affect the assumed client as they would a real one."""

import pytest

import leadersim
from tests.support.short_scenarios import list_codes, load


@pytest.mark.parametrize(
    ("action", "keeps_client"),
    [
        ("partition: [leader, others]", True),
        ("cut: {from: others, to: leader}", True),
        ("degrade: {from: leader, to: others, loss: 100%}", True),
        ("isolate: leader", False),
        ("isolate: leader, direction: in", False),
        ("loss: 100%, node: leader", False),
        ("degrade: {to: leader, loss: 100%}", False),
        ("partition: [leader, others]}, {at: 2s, for: 5s, loss: 100%", False),
    ],
)
def test_a_lease_holder_serves_unless_it_is_isolated(action: str, keeps_client: bool) -> None:
    result = leadersim.run(load(f"{{at: 2s, for: 5s, {action}}}", "timeout=60s"))

    assert result.metrics["downtime"] == (0 if keeps_client else 5)
    assert ("client-assumed" in list_codes(result)) == keeps_client
