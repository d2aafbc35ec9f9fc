"""The Lease, and the messages between a contender and the API server."""

from protocols.api import (
    SECOND,
    message,
    record,
)
from protocols.lease.base import (
    RequestId,
)


@record
class LeaderElectionRecord:
    """The contents of a Lease. The times come from the writer's wall clock and are only informational."""

    holder_identity: str
    lease_duration_seconds: int
    acquire_time: int
    renew_time: int
    leader_transitions: int

    def round_for_comparison(self) -> LeaderElectionRecord:
        """Return the record as LeaseLock.Get serialises it for comparison, with times in whole seconds."""
        return LeaderElectionRecord(
            self.holder_identity,
            self.lease_duration_seconds,
            self.acquire_time // SECOND,
            self.renew_time // SECOND,
            self.leader_transitions,
        )


@record
class StoredLease:
    """A Lease as the API server stores it, with the version used for compare-and-swap."""

    record: LeaderElectionRecord
    resource_version: int


@record
class DeletedLease:
    """Records a deletion. It has a version too, so that a new Lease never repeats one of the old."""

    resource_version: int


@message
class GetLease:
    """Read the Lease."""

    request: RequestId

    label = "get Lease"


@message
class GetReply:
    """The Lease, or None if it does not exist."""

    request: RequestId
    lease: StoredLease | None

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        if self.lease is None:
            return "Lease not found"
        return "Lease is held" if self.lease.record.holder_identity else "Lease is free"


@message
class CreateLease:
    """Create the Lease, unless there is one."""

    request: RequestId
    record: LeaderElectionRecord

    label = "create Lease"


@message
class UpdateLease:
    """Replace the Lease if it still has `resource_version`, or unconditionally if that is None."""

    request: RequestId
    record: LeaderElectionRecord
    resource_version: int | None

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        if not self.record.holder_identity:
            return "release Lease"
        return "acquire Lease" if self.record.acquire_time == self.record.renew_time else "renew Lease"


@message
class WriteReply:
    """The Lease as written, or None on a conflict (it already exists, or its version has changed)."""

    request: RequestId
    lease: StoredLease | None

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return "conflict" if self.lease is None else "Lease written"


@message
class Ping:
    """An HTTP/2 health check, which the server echoes."""

    request: RequestId

    label = "ping"
    is_contact = False
