"""The API server, which stores the Lease."""

from protocols.api import (
    DeleteLock,
    Group,
    Host,
    NodeId,
)
from protocols.common.image import Image
from protocols.lease.connections import TcpServer
from protocols.products.kubernetes.messages import (
    CreateLease,
    DeletedLease,
    GetLease,
    GetReply,
    LeaderElectionRecord,
    Ping,
    StoredLease,
    UpdateLease,
    WriteReply,
)
from protocols.products.kubernetes.parameters import (
    KubernetesParameters,
)


class ApiServer(TcpServer):
    """An API server that stores one Lease durably without interpreting it."""

    def __init__(self, host: Host, group: Group, parameters: KubernetesParameters, image: Image) -> None:
        super().__init__(
            host,
            {
                GetLease: self.on_get,
                CreateLease: self.on_create,
                UpdateLease: self.on_update,
                Ping: self.on_ping,
            },
        )
        self.handlers = {DeleteLock: self.on_delete_lock}
        self._identities = {node: parameters.identity(number) for number, node in enumerate(group.contenders)}
        self.lease = image.last(StoredLease)
        self._version = self.lease.resource_version if self.lease else 0
        deleted = image.last(DeletedLease)
        if deleted is not None and deleted.resource_version > self._version:
            self.lease = None
            self._version = deleted.resource_version

    def on_get(self, source: NodeId, asked: GetLease) -> None:
        """Answer with the Lease."""
        self.reply(source, GetReply(asked.request, self.lease))

    def on_create(self, source: NodeId, asked: CreateLease) -> None:
        """Create the Lease, or answer that it exists."""
        written = self._write(asked.record) if self.lease is None else None
        self.reply(source, WriteReply(asked.request, written))

    def on_update(self, source: NodeId, asked: UpdateLease) -> None:
        """Replace the Lease, or report a conflict: its version has changed, or none has its UID any more."""
        lease = self.lease
        current = lease is not None and asked.resource_version in (None, lease.resource_version)
        self.reply(source, WriteReply(asked.request, self._write(asked.record) if current else None))

    def on_ping(self, source: NodeId, ping: Ping) -> None:
        """Echo the ping."""
        self.reply(source, ping)

    def on_delete_lock(self, source: NodeId, command: DeleteLock) -> None:
        """Delete the Lease if it names one of the owners, as `kubectl delete lease` does."""
        holders = [node for node in command.owners if self._is_held_by(node)]
        if holders:
            self.lease = None
            self._version += 1
            self.host.save(DeletedLease(self._version))
        for holder in holders:
            self.host.note("lock_deleted", command.serial, holder)

    def _is_held_by(self, node: NodeId) -> bool:
        if self.lease is None:
            return False
        holder = self.lease.record.holder_identity
        return holder == self._identities[node] if self._identities[node] else holder.startswith(f"{node}_")

    def _write(self, record: LeaderElectionRecord) -> StoredLease:
        self._version += 1
        self.lease = StoredLease(record, self._version)
        self.host.save(self.lease)
        return self.lease
