"""Tells which of a service's keys the fault `delete_lock` means.

A lock is a key that belongs to one copy: it has that copy's lease or session, or it expires and that copy
wrote it last. In Kubernetes, it is any object that the copy wrote last. A program may have other such keys,
for example to register its members, and then only its user knows which is the lock.
"""

import asyncio
from collections.abc import Callable, Mapping

from leadersim._addons.hosted.scheduler import program
from leadersim._addons.hosted.stdlib import patches
from protocols.api import DeleteLock, NodeId
from sim.errors import NotSimulated
from sim.trace.wording import join_words


def refuse_ambiguous_lock(command: DeleteLock, owners: Mapping[str, NodeId]) -> None:
    """Abort the run if a copy owns several keys, and the fault does not say which of them it means."""
    if command.prefix:
        return
    for node in dict.fromkeys(owners.values()):
        keys = [repr(key) for key, owner in owners.items() if owner == node]
        if len(keys) > 1:
            patches.refusals.append(
                f"delete_lock cannot tell which of {join_words(keys)} is the lock of {node}; "
                "add `key:` with the name of the lock, or with its beginning"
            )
            raise NotSimulated(patches.refusals[0])


def serve_deletions(
    list_owners: Callable[[DeleteLock], Mapping[str, NodeId]], delete: Callable[[str], object]
) -> None:
    """Let the server that runs on the current event loop execute `DeleteLock`.

    Args:
        list_owners: Returns the keys that may be locks, each with the copy that it belongs to.
        delete: Deletes one of those keys.
    """
    process = program().service
    loop = asyncio.get_running_loop()

    def execute(command: DeleteLock) -> None:
        owners = list_owners(command)
        refuse_ambiguous_lock(command, owners)
        for key, owner in command.select(owners).items():
            process.host.note("lock_deleted", command.serial, owner)
            delete(key)

    process.delete_lock = lambda command: loop.call_soon_threadsafe(execute, command)


def find_client(transport: asyncio.BaseTransport) -> NodeId:
    """Return the node at the other end of a connection that this server has accepted."""
    address, _ = transport.get_extra_info("peername")
    node: NodeId = program().stack.names.find(address, program().id)[0]
    return node
