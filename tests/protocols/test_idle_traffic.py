"""Without faults or clients, timers pace all messages. Nodes that only answer each other would not be."""

import pytest

import leadersim
from protocols import registry


@pytest.mark.parametrize("name", [name for name in registry.BUILT_IN if name != "patroni"])
def test_a_faster_network_does_not_multiply_the_messages_of_an_idle_cluster(name):
    def count_messages(latency):
        keys = {"duration": "5s", "warm_up": "0s", "protocol": name, "network": {"latency": latency}}
        return leadersim.run(keys, seed=1).metrics["messages"]

    assert count_messages("1ms") <= 2 * count_messages("8ms")
