"""Mutants modelled on other projects' bugs, and others of their kind. The fuzzer was tuned on them."""

from leadersim.examples import raft
from leadersim.variants import ZooKeeperRecipe
from protocols.raft.server import Raft
from protocols.raft.timers import CheckQuorum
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


class KeepsOldZnode(ZooKeeperRecipe):
    """In a new session, a contender goes on with the znode of its old one while that exists (CURATOR-696)."""

    remembered = None

    def enter(self) -> Script:
        if self.remembered is None:
            self.remembered = yield from super().enter()
        return self.remembered

    def interrupt(self, reason: str) -> None:
        if reason == "its node is gone":
            self.remembered = None
        super().interrupt(reason)

    def leave(self, own: str) -> Script:
        self.remembered = None
        yield from super().leave(own)


RECIPES = {"C02": KeepsGuid, "C03": NoSync, "C04": KeepsOldZnode}
REPORTED = {
    "A04": SourceMutant(
        "leadersim.examples.raft:SPEC",
        "A heartbeat of an old term is not rejected, and puts off the election (butaneprotocol/oracles 32).",
        raft.Server.on_heartbeat,
        "self.host.send(leader, HeartbeatRejected(self.current_term))",
        'if self.state != "leader":\n                self.reset_election_timer()',
    ),
}
DEAF = {
    "A05": SourceMutant(
        "raft",
        "Granting a pre-vote restarts the election timer (hashicorp/raft 609).",
        Raft.may_vote_for,
        "return True",
        "self.reset_election_timer()\n        return True",
    ),
    "A06": SourceMutant(
        "raft",
        "A candidate whose election times out campaigns again without a pre-vote.",
        Raft._campaign,
        "if self.parameters.pre_vote:",
        'if self.parameters.pre_vote and self.role != "candidate":',
    ),
    "A07": SourceMutant(
        "raft",
        "A pre-vote that nobody answers counts as won when the timer expires.",
        Raft._campaign,
        "if self.parameters.pre_vote:",
        'if self.parameters.pre_vote and self.role != "pre_candidate":',
    ),
    "A08": SourceMutant(
        "raft",
        "CheckQuorum never forgets a reply, so a leader that no longer hears anybody stays in office.",
        CheckQuorum._check,
        "self._heard_at = {}\n            self._is_too_early",
        "self._is_too_early",
    ),
}
"""The defects that show while a minority can send but not hear."""
