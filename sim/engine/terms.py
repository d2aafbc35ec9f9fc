"""Numbers the leaderships of a run, whether or not the protocol has terms of its own."""

from __future__ import annotations


class Terms:
    """Gives each leadership the term under which records and invariants know it.

    A term shows which leader came later. If a protocol's own tokens are `ordered`, they are the terms. Random
    values, as in Redlock, are numbered from 1 instead, while resources still see the protocol's own value.
    """

    def __init__(self, ordered: bool) -> None:
        self._ordered = ordered
        self._numbers: dict[int, int] = {}
        self.invented = 0
        self.may_start_again = False  # whether stored state was lost
        self.have_started_again = False
        self.newest_rank = 0
        self._newest_leader = ""
        self._ranks: dict[tuple[str, int], int] = {}  # by node and term, since the terms have started again
        self._newest_at_campaign: dict[str, int] = {}  # by candidate

    def invent_token(self) -> int:
        """Return a new token for a leader that has given none."""
        self.invented += 1
        return self.invented

    def begin(self, token: int) -> int:
        """Return the term of a leadership that begins, and assign the next number to a new random token."""
        if not self._ordered:
            return self._numbers.setdefault(token, len(self._numbers) + 1)
        if not hasattr(token, "__index__"):
            raise TypeError(f"a term is an integer, not {token!r}; encode a ballot as round * nodes + index")
        return token

    def of(self, token: int) -> int:
        """Return the term of a token, or the one that it would get next, without assigning it."""
        return token if self._ordered else self._numbers.get(token, len(self._numbers) + 1)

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

    def rank(self, node: str, token: int) -> int:
        """Return a number that is higher for a later leadership, by which writes are judged to be stale.

        That is the term, unless the terms have started again after state was lost.
        """
        term = self.of(token)
        return self._ranks.get((node, term), term)
