"""Puts the leaderships of a run in order, even if the protocol has no terms, or its terms start again."""


def check_term(term: object) -> None:
    """Raise a TypeError if a protocol leads with a term that is not an integer."""
    if not hasattr(term, "__index__"):
        raise TypeError(f"a term is an integer, not {term!r}; encode a ballot as round * nodes + index")


class Terms:
    """Tells which of two leaderships came later.

    Normally that is the one with the higher term. If a protocol has no terms, its leaderships are numbered
    from 1. If stored state is lost, the terms may start again, and only their `rank` keeps increasing.
    """

    def __init__(self) -> None:
        self.invented = 0
        self.may_start_again = False  # whether stored state was lost
        self.have_started_again = False
        self.newest_rank = 0
        self._newest_leader = ""
        self._ranks: dict[tuple[str, int], int] = {}  # by node and term, since the terms have started again
        self._newest_at_campaign: dict[str, int] = {}  # by candidate

    def invent(self) -> int:
        """Return a term for a leader whose protocol has no terms."""
        self.invented += 1
        return self.invented

    def note_campaign(self, node: str) -> None:
        """Remember which terms had a leader when an election by votes began."""
        self._newest_at_campaign[node] = self.newest_rank

    def note_leader(self, node: str, term: int) -> int:
        """Return the `rank` of a leadership that begins.

        Late votes can elect the leader of an old term, but only if it had campaigned before a newer one led.
        """
        newest = self._newest_at_campaign.pop(node, None)
        if newest is None:
            is_resumed = (
                node == self._newest_leader and self._ranks.get((node, term), term) == self.newest_rank
            )
            if is_resumed:
                return self.newest_rank
            newest = self.newest_rank
        if self.may_start_again and term <= newest:
            self.have_started_again = True
        rank = term
        if self.have_started_again:
            rank = self._ranks[node, term] = max(term, self.newest_rank + 1)
        if rank >= self.newest_rank:
            self.newest_rank = rank
            self._newest_leader = node
        return rank

    def rank(self, node: str, term: int) -> int:
        """Return a number that is higher for a later leadership, by which writes are judged to be stale.

        That is the term, unless the terms have started again after state was lost.
        """
        return self._ranks.get((node, term), term)
