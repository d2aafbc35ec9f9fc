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
