"""Mutants of other projects' bugs that the search of version 7.0 missed. It has since been tuned on them."""

from __future__ import annotations

from leadersim.examples import raft
from leadersim.variants import ZooKeeperRecipe
from protocols.zookeeper.client import CuratorClient
from protocols.zookeeper.recipes import ROOT, Script, unless
from tests.mutants.patching import SourceMutant


class KeepsGuid(ZooKeeperRecipe):
    """A candidate whose create went unanswered adopts that znode in its next session (CURATOR-498)."""

    client = CuratorClient
    unanswered = ""

    def find(self, prefix: str) -> Script:
        self.unanswered = prefix
        found = yield from super().find(prefix)
        self.unanswered = ""
        return found

    def enter(self) -> Script:
        if self.unanswered and (found := (yield from self.find(self.unanswered))):
            return found
        return (yield from super().enter())


class NoSync(ZooKeeperRecipe):
    """A candidate looks for its unanswered create without a sync, and creates it again (CURATOR-264)."""

    def find(self, prefix: str) -> Script:
        ask = self.contender.ask
        for path in (yield from ask("get_children", ROOT, False)):
            if path.startswith(prefix):
                node = yield from unless("no_node", ask("get_data", path, False))
                return node and (path, node[2])
        return None


RECIPES = {"C02": KeepsGuid, "C03": NoSync}
REPORTED = {
    "A04": SourceMutant(
        "leadersim.examples.raft:SPEC",
        "A heartbeat of an old term is not rejected, and puts off the election (butaneprotocol/oracles 32).",
        raft.Server.on_heartbeat,
        "self.host.send(leader, HeartbeatRejected(self.current_term))",
        'if self.state != "leader":\n                self.reset_election_timer()',
    ),
}
