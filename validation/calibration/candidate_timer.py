"""The variant of Raft Refloated (OSR 2015), which docs/guides/protocol.md uses as its example."""

from leadersim.protocol import MS
from leadersim.variants import RaftServer, variant


class QuickRetry(RaftServer):
    """Raft in which a candidate tries again after 23 to 46 ms."""

    def election_timeout(self) -> int:
        """Give candidates a short timeout, and leave that of followers as it is."""
        if self.role == "candidate":
            return self.host.random.randrange(23 * MS, 46 * MS)
        return super().election_timeout()


SPEC = variant(QuickRetry)
