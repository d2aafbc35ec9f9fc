"""Election recipes: scripts that contenders run as clients of ZooKeeper.

A recipe yields an operation, and its value comes back. It yields `WAIT`, and goes on at the next event of a
watch (which comes back) or change of the connection (None). An error of a server, a lost connection or an
expired session is raised where the recipe yields.

A leader's epoch is the czxid of its node: later nodes have higher ones. Sources: ZooKeeper Recipes and
Solutions, "Leader Election"; Curator, LeaderLatch.java; kazoo, recipe/lock.py and recipe/election.py.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Generator, Iterable, Mapping
from typing import Any, Protocol

from protocols.api import Group, Handler, Host
from protocols.zookeeper.client import (
    CONNECTED,
    CONNECTION_LOSS,
    EXPIRED,
    SESSION_EXPIRED,
    KazooClient,
    ZooKeeperClient,
)
from protocols.zookeeper.messages import WatchedEvent
from protocols.zookeeper.parameters import RECIPES, ZooKeeperParameters
from protocols.zookeeper.tree import SEQUENCE_DIGITS

ROOT = "/election"
LEADER = f"{ROOT}/leader"
GUID_BITS = 48
ANY_VERSION = -1

Script = Generator[tuple[Any, ...], Any, Any]
WAIT: tuple[Any, ...] = ()


class ZooKeeperError(Exception):
    """An operation failed: `code` is an error of a server, or CONNECTION_LOSS or SESSION_EXPIRED."""

    def __init__(self, code: str) -> None:
        super().__init__(code)
        self.code = code


def unless(code: str, script: Script) -> Script:
    """Return the value of a script, or None if it fails with that error."""
    try:
        return (yield from script)
    except ZooKeeperError as error:
        if error.code != code:
            raise
        return None


class Recipe(Protocol):
    """What a contender runs."""

    client: type[ZooKeeperClient]

    def campaign(self) -> Script:
        """Try to lead, and stay as long as the session lives."""

    def interrupt(self, reason: str) -> None:
        """The connection or the node is lost: stop leading, unless the recipe leads on."""


class Contender:
    """A client that runs one recipe over and over; implements `protocols.api.Process`."""

    def __init__(
        self,
        host: Host,
        group: Group,
        parameters: ZooKeeperParameters,
        storage: Any,
        recipe: Callable[[Contender], Recipe] | None = None,  # None: the parameters name it
    ) -> None:
        self.host = host
        self.parameters = parameters
        self.recipe = (recipe or BY_NAME[parameters.recipe])(self)
        self.client = self.recipe.client(
            host, group.servers, parameters, self._on_state, self._wake, self._on_late
        )
        self.handlers: Mapping[type, Handler] = self.client.connections.handlers
        self.leading: int | None = None
        self.resigned = False
        self._script: Script | None = None
        self._waits = False
        self._asked = 0  # number of the operation whose answer the script waits for
        self._news: deque[WatchedEvent | None] = deque()  # what happened while the script did not wait

    def start(self) -> None:
        """Connect; the recipe begins with the session."""
        self.client.connect()

    # Leading ------------------------------------------------------------------------------------

    def lead(self, epoch: int) -> None:
        """Lead from now on."""
        if self.leading is None:
            self.leading = epoch
            self.host.lead(epoch)

    def follow(self, reason: str) -> None:
        """Lead no longer."""
        if self.leading is not None:
            self.leading = None
            self.host.follow(reason)

    def _on_late(self) -> None:
        """A leader counts silence from an answer's arrival, but its session runs from the request's."""
        if self.leading is not None:
            self.host.note("condition_broken", "exclusive_leadership")

    def resign(self) -> None:
        """Wake the recipe, which leaves the lead to the next candidate."""
        if self.leading is not None:
            self.resigned = True
            self._wake(None)

    # What recipes ask for -----------------------------------------------------------------------

    def ask(self, *operation: Any) -> Script:
        """Return the value of an operation, which is repeated after every loss of the connection."""
        while True:
            try:
                return (yield operation)
            except ZooKeeperError as error:
                if error.code != CONNECTION_LOSS:
                    raise
            yield from self.connected()

    def read(self, *operation: Any) -> Script:
        """Return the value of a read. With `sync_reads`, the server catches up with its leader first."""
        if self.parameters.sync_reads:
            yield from self.ask("sync")
        return (yield from self.ask(*operation))

    def connected(self) -> Script:
        """Wait until there is a connection."""
        while self.client.state != CONNECTED:
            yield WAIT

    def prepare(self) -> Script:
        """Make sure that the parent of all candidates' nodes exists."""
        yield from unless("node_exists", self.ask("create", ROOT, None, False, False))

    # Running the script -------------------------------------------------------------------------

    def _on_state(self, state: str) -> None:
        if state != CONNECTED:
            self.recipe.interrupt(state)
        if state == EXPIRED:
            self._script = None
            self._news.clear()
        elif state == CONNECTED and self._script is None:
            self._script = self._run()
            self._waits = True
        self._wake(None)

    def _run(self) -> Script:
        while True:
            try:
                yield from self.recipe.campaign()
            except ZooKeeperError as error:
                if error.code == SESSION_EXPIRED:
                    return  # the client will hear so too, and come back with another session

    def _wake(self, news: WatchedEvent | None) -> None:
        if self._script is None:
            return
        if self._waits:
            self._waits = False
            self._resume(news)
        else:
            self._news.append(news)

    def _resume(self, value: Any, error: str = "") -> None:
        """Run the script up to its next operation, or until it waits and there is no news."""
        script = self._script
        assert script is not None
        try:
            wish = script.throw(ZooKeeperError(error)) if error else script.send(value)
            while wish == WAIT and self._news:
                wish = script.send(self._news.popleft())
        except StopIteration:
            self._script = None
            return
        if wish == WAIT:
            self._waits = True
        else:
            self._asked += 1
            number = self._asked
            self.client.call(wish, lambda error, value: self._done(number, error, value))

    def _done(self, number: int, error: str, value: Any) -> None:
        if number == self._asked and self._script is not None:
            self._resume(value, error)


# Ephemeral sequential nodes ---------------------------------------------------------------------


class Sequential:
    """The documented recipe: create an ephemeral sequential node; lead if it is the first.

    Any other candidate watches the node before its own. A leader that is Disconnected stops: its session may
    end, and only a server could tell.
    """

    client: type[ZooKeeperClient] = ZooKeeperClient

    def __init__(self, contender: Contender) -> None:
        self.contender = contender

    @staticmethod
    def number(path: str) -> int:
        """Return the number at the end of a sequential node's name."""
        return int(path[-SEQUENCE_DIGITS:])

    def interrupt(self, reason: str) -> None:
        """Stop leading."""
        self.contender.follow(reason)

    def campaign(self) -> Script:
        """Enter, and look at the candidates ahead; again whenever something changes."""
        contender = self.contender
        yield from contender.prepare()
        own, epoch = yield from self.enter()
        while True:
            yield from contender.connected()
            children = yield from self.candidates()
            if own not in children:
                self.interrupt("its node is gone")
                return
            ahead = self.ahead(children, self.number(own))
            if ahead:
                yield from self.wait_behind(ahead)
            elif (yield from self.confirm(own)):
                contender.lead(epoch)
                yield WAIT
                if contender.resigned and contender.leading is not None:
                    yield from self.leave(own)
                    return
            else:
                return

    def leave(self, own: str) -> Script:
        """Stop leading, then delete the node, which tells the next candidate."""
        self.contender.resigned = False
        self.contender.follow("resigned")
        yield from self.contender.ask("delete", own, ANY_VERSION)

    def enter(self) -> Script:
        """Return the path and the czxid of a new node.

        Its name begins with a unique id. If the connection is lost before the answer comes, the id tells
        whether the node was created ("Recoverable Errors and the GUID"). So there are never two of them.
        """
        host = self.contender.host
        prefix = f"{ROOT}/{host.id}.{host.random.randrange(0, 1 << GUID_BITS):x}-n_"
        while True:
            try:
                return (yield ("create", prefix, host.id, True, True))
            except ZooKeeperError as error:
                if error.code != CONNECTION_LOSS:
                    raise
            found = yield from self.find(prefix)
            if found:
                return found

    def find(self, prefix: str) -> Script:
        """Return the path and the czxid of the node whose name begins so; None if there is none.

        The create may still be under way, and the server may lag behind; after a sync neither is possible.
        """
        ask = self.contender.ask
        yield from ask("sync")
        for path in (yield from ask("get_children", ROOT, False)):
            if path.startswith(prefix):
                node = yield from unless("no_node", ask("get_data", path, False))
                return node and (path, node[2])
        return None

    def candidates(self) -> Script:
        """Return the paths of all candidates."""
        return (yield from self.contender.read("get_children", ROOT, False))

    def ahead(self, children: Iterable[str], own: int) -> str:
        """Return the node with the largest number below the own one; "" if there is none."""
        return max((path for path in children if self.number(path) < own), key=self.number, default="")

    def wait_behind(self, predecessor: str) -> Script:
        """Wait until the candidate ahead is gone; not at all if it is gone already."""
        if (yield from self.contender.read("exists", predecessor, True)) is not None:
            yield WAIT

    def confirm(self, own: str) -> Script:
        """Return whether the first node really belongs to this contender. It does: nothing else could be."""
        return True
        yield


class Herd(Sequential):
    """Every candidate watches the whole list: one change wakes all (the documentation warns of it)."""

    def candidates(self) -> Script:
        """Return the paths of all candidates, and watch them."""
        return (yield from self.contender.read("get_children", ROOT, True))

    def wait_behind(self, predecessor: str) -> Script:
        """Wait for any change."""
        yield WAIT


class Curator(Sequential):
    """LeaderLatch: the first node must belong to the session in use (CURATOR-696)."""

    def wait_behind(self, predecessor: str) -> Script:
        """Watch by getData, which leaves no watch where there is no node."""
        if (yield from unless("no_node", self.contender.read("get_data", predecessor, True))):
            yield WAIT

    def confirm(self, own: str) -> Script:
        """Compare the owner of the node with the session (LeaderLatch.checkLeadership)."""
        node = yield from unless("no_node", self.contender.read("get_data", own, False))
        return node is not None and node[1] == self.contender.client.session


class Kazoo(Sequential):
    """kazoo's Election: the leadership function runs to its end, whatever becomes of the session."""

    client = KazooClient

    def interrupt(self, reason: str) -> None:
        """Lead on: the function is not interrupted."""

    def campaign(self) -> Script:
        """Wait for the lock, then run the function, which never ends."""
        while self.contender.leading is not None:
            yield WAIT
        yield from super().campaign()


BY_NAME: Mapping[str, type[Sequential]] = dict(zip(RECIPES, (Sequential, Herd, Curator, Kazoo), strict=True))


# One node for all -------------------------------------------------------------------------------


class CreateWatch:
    """All try to create one ephemeral node. Those that fail watch it, and try again when it is deleted."""

    client: type[ZooKeeperClient] = ZooKeeperClient

    def __init__(self, contender: Contender) -> None:
        self.contender = contender

    def interrupt(self, reason: str) -> None:
        """Stop leading."""
        self.contender.follow(reason)

    def campaign(self) -> Script:
        """Lead while the node is the own one; wait for its end while it is another's."""
        contender = self.contender
        yield from contender.prepare()
        while True:
            yield from contender.connected()
            epoch = yield from self.claim()
            if epoch is not None:
                contender.lead(epoch)
                yield WAIT
            elif (yield from contender.read("exists", LEADER, True)) is not None:
                event = yield WAIT
                if event is not None and event.kind == "deleted":
                    yield from self.on_deletion(event.zxid)

    def claim(self) -> Script:
        """Return the czxid of the node if it is the own one, created now or before; None otherwise."""
        contender = self.contender
        create = contender.ask("create", LEADER, contender.host.id, True, False)
        created = yield from unless("node_exists", create)
        if created:
            return created[1]
        node = yield from unless("no_node", contender.read("get_data", LEADER, False))
        return node[2] if node and node[1] == contender.client.session else None

    def on_deletion(self, zxid: int) -> Script:
        """Try again: of all that were notified, only one can create the node."""
        return
        yield


class NaiveCreate(CreateWatch):
    """UNSAFE, from tutorials: each contender that is notified of the deletion leads, without a node."""

    def on_deletion(self, zxid: int) -> Script:
        """Lead at once: all that watched do."""
        self.contender.lead(zxid)
        while self.contender.leading is not None:
            yield WAIT
