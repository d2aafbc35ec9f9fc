"""Notices that a session has expired because a renewal that a server had answered never reached the leader.

A ZooKeeper server answers a ping at once, and reports it to its leader later. If it fails in between, the
client counts from a later ping than the leader does. No process can know that, so both engines watch for it.
"""

from collections.abc import Callable

from sim.invariants.registry import Listen


def watch_lost_renewals(
    listen: Listen, leads: Callable[[str], bool], on_condition_broken: Callable[[str, str, str], None]
) -> None:
    """End the guarantee of exclusive leadership when the session of a leading client expires in this way."""
    clients: dict[int, str] = {}
    informed: dict[int, set[str]] = {}  # the servers that have renewed a session since it was last heard

    def on_heard(server: str, session: int, client: str) -> None:
        clients[session] = client
        informed[session] = set()

    def on_renewed(server: str, session: int, length_ns: int) -> None:
        if session in informed:
            informed[session].add(server)

    def on_expired(server: str, session: int) -> None:
        if session in informed and server not in informed[session] and leads(clients[session]):
            reason = (
                f"never learned of the last ping of {clients[session]}, which another server had answered"
            )
            on_condition_broken(server, "exclusive_leadership", reason)

    listen("session_heard", on_heard)
    listen("session_renewed", on_renewed)
    listen("session_expired", on_expired)
