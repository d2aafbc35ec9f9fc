"""Records who is a candidate, so that a timeline can show it at every trace level."""

from sim.kernel.recorder import Trace
from sim.trace.records import CandidacyChanged


class Candidacies:
    """Writes the record CandidacyChanged.

    Unlike `Campaigned`, it covers pre-votes, candidates that give up, and the servers of a service.
    """

    def __init__(self, trace: Trace) -> None:
        self._trace = trace
        self._candidates: set[str] = set()
        self._decided_terms: dict[str, int] = {}  # for each node, the term of the last leader that it knew
        trace.listen("votes_counted", self.on_votes_counted)
        trace.listen("pre_votes_counted", self.on_votes_counted)
        trace.listen("vote_granted", self.on_vote_granted)
        trace.listen("leader_known", self.on_leader_known)
        for kind in ("led", "service_led", "crashed"):
            trace.listen(kind, self.forget)

    def on_votes_counted(self, node: str, votes: int, voters: int) -> None:
        """Record the first vote of a candidate, and the 0 votes with which it gives up."""
        is_candidate = votes > 0
        if is_candidate != (node in self._candidates):
            self._record(node, is_candidate)

    def on_vote_granted(self, node: str, candidate: str, term: int) -> None:
        """Record a vote, unless it only answers a late request of an election that is over."""
        if candidate == node:
            self.on_votes_counted(node, 1, 1)
        elif term != self._decided_terms.get(node):
            self._record(node, is_candidate=False)

    def on_leader_known(self, node: str, leader: str, term: int) -> None:
        """Record that a candidate has lost, or has won."""
        self._decided_terms[node] = term
        if node in self._candidates:
            self._record(node, is_candidate=False)

    def forget(self, node: str, *details: object) -> None:
        """End a candidacy at an event that has a record of its own."""
        self._candidates.discard(node)

    def _record(self, node: str, is_candidate: bool) -> None:
        if is_candidate:
            self._candidates.add(node)
        else:
            self._candidates.discard(node)
        self._trace.add_observation(CandidacyChanged(self._trace.now, node, is_candidate))
