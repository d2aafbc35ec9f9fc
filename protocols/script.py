"""Sequential clients as generator scripts, which read like the code that they model.

A script yields what it waits for: `Sleep(ns)` on the local clock, or `Call(to, message, timeout)`,
whose value is the reply, or None when the time is up; `Gather` is a call to many. Example:

    def hold(host):
        lease = yield Call("s1", Acquire(ttl), timeout_ns)
        while lease is not None:
            yield Sleep(ttl // 3)
            lease = yield Call("s1", Renew(lease.token), timeout_ns)
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from dataclasses import dataclass
from typing import Any

from protocols.api import Host, NodeId


@dataclass(frozen=True, slots=True)
class Sleep:
    """A step of a script: wait on the local clock.

    Attributes:
        ns: The duration in nanoseconds.
    """

    ns: int


@dataclass(frozen=True, slots=True)
class Call:
    """A step of a script: send a message and wait for its reply.

    The value of the `yield` is the reply, or None if the call timed out.

    Attributes:
        to: The name of the receiver.
        message: The request.
        timeout_ns: How long to wait, in nanoseconds on the local clock.
        matches: Given a sender and a message, returns whether it answers this call and not an earlier one.
    """

    to: NodeId
    message: Any
    timeout_ns: int
    matches: Callable[[NodeId, Any], bool]


@dataclass(frozen=True, slots=True)
class Gather:
    """A step of a script: send a message to several nodes and collect replies until there are enough.

    The value of the `yield` is a dictionary with each node's first matching reply, also after a timeout.

    Attributes:
        to: The names of the receivers.
        message: The request.
        timeout_ns: How long to wait, in nanoseconds on the local clock.
        matches: Given a sender and a message, returns whether it answers this call.
        enough: Given the replies so far, returns whether to stop waiting. It is called after each reply.
    """

    to: tuple[NodeId, ...]
    message: Any
    timeout_ns: int
    matches: Callable[[NodeId, Any], bool]
    enough: Callable[[dict[NodeId, Any]], bool]


Script = Generator[Sleep | Call | Gather, Any, Any]
"""What it returns is for the script that delegates to it with `yield from`."""


class ScriptRunner:
    """Runs a script, which is a generator that yields `Sleep`, `Call` and `Gather`.

    The process must pass every message that may be a reply to `on_reply`. `Contender` does this itself.

    Args:
        host: The host of the process.
        script: The generator.
        name: The name of the timer that the runner uses.

    Example:
        >>> from leadersim.protocol import SECOND, ScriptRunner, Sleep
        >>> from leadersim.testing import RecordingHost
        >>> def script():
        ...     yield Sleep(SECOND)
        >>> host = RecordingHost("n1")
        >>> ScriptRunner(host, script()).start()
        >>> host.effects
        [TimerSet(name='script', after_ns=1000000000)]
    """

    __slots__ = ("_host", "_replies", "_script", "_timer", "_waiting", "done")

    def __init__(self, host: Host, script: Script, name: str = "script") -> None:
        self._host = host
        self._script = script
        self._timer = host.timer(name, self._on_timer)
        self._waiting: Call | Gather | None = None
        self._replies: dict[NodeId, Any] = {}
        self.done = False

    def start(self) -> None:
        """Run up to the first wait."""
        self._resume(None)

    def on_reply(self, source: NodeId, reply: Any) -> None:
        """Resume the script if it is waiting for this message, and ignore the message otherwise.

        Args:
            source: The sender.
            reply: The message.
        """
        waiting = self._waiting
        if waiting is None or not waiting.matches(source, reply):
            return
        if isinstance(waiting, Gather):
            self._replies.setdefault(source, reply)
            if not waiting.enough(self._replies):
                return
            reply = self._replies
        self._timer.cancel()
        self._resume(reply)

    def on_refused(self, source: NodeId) -> None:
        """End a `Call` to a node that refused the connection, as if the call had timed out.

        Args:
            source: The node whose process is not running.
        """
        if isinstance(self._waiting, Call) and self._waiting.to == source:
            self.wake()

    def wake(self) -> None:
        """End the current wait immediately, as if it had timed out. The script itself must not call this."""
        self._timer.cancel()
        if not self.done:
            self._on_timer()

    def _on_timer(self) -> None:
        self._resume(self._replies if isinstance(self._waiting, Gather) else None)

    def _resume(self, value: Any) -> None:
        self._waiting = None
        try:
            step = self._script.send(value)
        except StopIteration:
            self.done = True
            return
        if isinstance(step, Sleep):
            self._timer.set(step.ns)
        else:
            self._waiting = step
            self._timer.set(step.timeout_ns)
            self._replies = {}
            for node in (step.to,) if isinstance(step, Call) else step.to:
                self._host.send(node, step.message)
