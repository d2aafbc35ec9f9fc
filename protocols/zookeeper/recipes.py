"""Election recipes: the scripts that contenders run as ZooKeeper clients.

A recipe is a generator. It yields an operation and receives the result. If it yields `WAIT`, it resumes with
the next watch event, or with None when the connection state changes. Server errors and connection loss are
raised at the yield. When the session expires, the recipe is abandoned, and it starts again in a new session.

A leader's epoch is the czxid of its znode, which is higher for later znodes. Sources: ZooKeeper Recipes and
Solutions, "Leader Election"; Curator, LeaderLatch.java; kazoo, recipe/lock.py and recipe/election.py.
"""

from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable, Generator, Iterable, Mapping
from functools import partial
from typing import Any

from protocols.api import Group, Handler, Host, NodeId, Stop
from protocols.zookeeper.client import (
    CONNECTED,
    CONNECTION_LOSS,
    EXPIRED,
    SESSION_EXPIRED,
    CuratorClient,
    KazooClient,
    ZooKeeperClient,
)
from protocols.zookeeper.messages import WatchedEvent
from protocols.zookeeper.parameters import RECIPES, ZooKeeperParameters
from protocols.zookeeper.tree import ANY_VERSION, SEQUENCE_DIGITS

ROOT = "/election"
LEADER = f"{ROOT}/leader"
GUID_BITS = 48

Script = Generator[tuple[Any, ...], Any, Any]
WAIT: tuple[object, ...] = ()


class ZooKeeperError(Exception):
    """An operation failed. `code` is CONNECTION_LOSS, or a server's error code such as "no_node"."""

    def __init__(self, code: str) -> None:
        super().__init__(code)
        self.code = code


def unless(code: str, script: Script) -> Script:
    """Return the result of a script, or None if it fails with the error `code`."""
    try:
        return (yield from script)
    except ZooKeeperError as error:
        if error.code != code:
            raise
        return None


class Recipe(ABC):
    """The base class of the election recipes."""

    client: type[ZooKeeperClient] = ZooKeeperClient

    def __init__(self, contender: Contender) -> None:
        self.contender = contender

    @abstractmethod
    def campaign(self) -> Script:
        """Campaign for leadership, and hold it while the session is valid."""

    def interrupt(self, reason: str) -> None:
        """Step down, because the connection or the znode is lost. It is called for followers too.

        Args:
            reason: "disconnected", "expired" for the end of the session, or "its node is gone".
        """
        self.contender.follow(reason)

    def sleep(self, length_ns: int) -> Script:
        """Wait for some time, and then until the client is connected.

        Args:
            length_ns: The time in nanoseconds.

        Yields:
            The waits, during which watch events are ignored.
        """
        yield from self.contender.wait_until(self.contender.host.now() + length_ns)
        yield from self.contender.wait_for_connection()


class Contender:
    """A client that runs one recipe in a loop; implements `protocols.api.Process`."""

    def __init__(
        self,
        host: Host,
        group: Group,
        parameters: ZooKeeperParameters,
        storage: object,
        recipe: Callable[[Contender], Recipe] | None = None,  # default: parameters.recipe
    ) -> None:
        self.host = host
        self.parameters = parameters
        self.recipe = (recipe or BY_NAME[parameters.recipe])(self)
        self.client = self.recipe.client(
            host, group.servers, parameters, self._on_state, self._wake, self._on_late
        )
        self.handlers: dict[type, Handler] = {}
        if parameters.close_on_stop:
            self.handlers[Stop] = self._on_stop
        self._closing = False
        self.leading: int | None = None  # the epoch, while this contender leads
        self.resigned = False  # it was asked to resign, and the recipe has yet to step down
        self._script: Script | None = None
        self._is_waiting = False  # the script waits for an event, rather than for the result of a call
        self._call_number = 0  # identifies the script's latest call
        self._events: deque[WatchedEvent | None] = deque()  # events queued while the script was busy

    def start(self) -> None:
        """Connect. The recipe starts once the session is established."""
        self.client.connect()

    def _on_stop(self, source: NodeId, stop: Stop) -> None:
        """Step down, close the session and exit (ClientCnxn.close).

        A disconnected contender exits at once and leaves its session to expire.
        """
        self._closing = True
        self._script = None
        self.give_up()
        self.client.call(("close_session",), lambda error, value: stop.done())

    # Leading ------------------------------------------------------------------------------------

    def lead(self, epoch: int) -> None:
        """Become the leader in `epoch`, unless already leading."""
        if self.leading is None:
            self.leading = epoch
            self.host.lead(epoch)

    def follow(self, reason: str) -> None:
        """Step down because the leadership was lost. Does nothing unless this contender leads."""
        if self.leading is not None:
            self.leading = None
            self.resigned = False
            self.host.follow(reason)

    def give_up(self) -> None:
        """Step down voluntarily. Does nothing unless this contender leads."""
        if self.leading is not None:
            self.leading = None
            self.resigned = False
            self.host.release()

    def _on_late(self, round_trip: int) -> None:
        """Report that a slow reply has voided the guarantee of exclusive leadership.

        The server restarts the session timeout when a request arrives, but the client restarts its read
        timeout only when the reply arrives. After a slow reply, the session may therefore expire first.
        """
        if self.leading is not None:
            self.host.note("reply_late", "exclusive_leadership", round_trip)

    def resign(self) -> None:
        """Ask the recipe to hand the leadership to the next candidate."""
        if self.leading is not None:
            self.resigned = True
            self._wake(None)

    # Operations for recipes ---------------------------------------------------------------------

    def ask(self, *operation: object) -> Script:
        """Return the result of an operation, retrying it after each connection loss."""
        while True:
            try:
                return (yield operation)
            except ZooKeeperError as error:
                if error.code != CONNECTION_LOSS:
                    raise
            yield from self.wait_for_connection()

    def read(self, *operation: object) -> Script:
        """Return the value of a read. With `sync_reads`, the server catches up with its leader first."""
        if self.parameters.sync_reads:
            yield from self.ask("sync")
        return (yield from self.ask(*operation))

    def wait_for_connection(self) -> Script:
        """Wait until there is a connection."""
        while self.client.state != CONNECTED:
            yield WAIT

    def wait_until(self, due_ns: int) -> Script:
        """Wait until the local clock reaches `due_ns`, whatever events arrive."""
        timer = self.host.timer("sleep", partial(self._wake, None))
        while self.host.now() < due_ns:
            timer.set(due_ns - self.host.now())
            yield WAIT

    def lead_without_znode(self) -> Script:
        """Keep leading until the recipe is interrupted or asked to resign.

        This is for the unsafe recipes, whose leader may have no znode. It returns at once for a follower.
        """
        while self.leading is not None and not self.resigned:
            yield WAIT
        self.give_up()

    def prepare(self) -> Script:
        """Make sure that the parent of all candidates' znodes exists."""
        yield from unless("node_exists", self.ask("create", ROOT, None, False, False))

    # Running the script -------------------------------------------------------------------------

    def _on_state(self, state: str) -> None:
        if self._closing:
            return
        if state != CONNECTED:
            self.recipe.interrupt(state)
        if state == EXPIRED:
            self._script = None
            self._events.clear()
        elif state == CONNECTED and self._script is None:
            self._script = self._run()
            self._is_waiting = True
        self._wake(None)

    def _run(self) -> Script:
        while True:
            try:
                yield from self.recipe.campaign()
            except ZooKeeperError as error:
                if error.code == SESSION_EXPIRED:
                    return  # the state change to EXPIRED follows, and a new session restarts the script

    def _wake(self, event: WatchedEvent | None) -> None:
        """Resume a waiting script with an event, or queue the event until the script next waits."""
        if self._script is None:
            return
        if self._is_waiting:
            self._is_waiting = False
            self._resume(event)
        else:
            self._events.append(event)

    def _resume(self, value: object, error: str = "") -> None:
        """Run the script until its next operation, or until it waits and no event is queued."""
        script = self._script
        assert script is not None
        try:
            step = script.throw(ZooKeeperError(error)) if error else script.send(value)
            while step == WAIT and self._events:
                step = script.send(self._events.popleft())
        except StopIteration:
            self._script = None
            return
        if step == WAIT:
            self._is_waiting = True
        else:
            self._call_number += 1
            self.client.call(step, partial(self._on_done, self._call_number))

    def _on_done(self, number: int, error: str, value: object) -> None:
        """Resume the script with the result of its call, unless that script has been abandoned."""
        if number == self._call_number and self._script is not None:
            self._resume(value, error)


# Ephemeral sequential nodes ---------------------------------------------------------------------


class Sequential(Recipe):
    """The documented recipe: create an ephemeral sequential znode, and lead if it has the lowest number.

    Every other candidate watches its predecessor. A leader steps down when it is Disconnected, because its
    session could then expire unnoticed.
    """

    @staticmethod
    def number(path: str) -> int:
        """Return the number at the end of a sequential znode's name."""
        return int(path[-SEQUENCE_DIGITS:])

    def campaign(self) -> Script:
        """Create a znode, wait until it is the first, and lead until the znode is gone.

        The contender calls this again whenever it returns.

        Yields:
            The calls to ZooKeeper, and the waits for its events.
        """
        contender = self.contender
        yield from contender.prepare()
        own, epoch = yield from self.enter()
        while True:
            yield from contender.wait_for_connection()
            children: tuple[str, ...] = yield from self.candidates()
            if own not in children:
                self.interrupt("its node is gone")
                return
            predecessor = self.ahead(children, self.number(own))
            if predecessor:
                yield from self.wait_behind(predecessor)
                continue
            is_owner: bool = yield from self.confirm(own)
            if not is_owner:
                return
            contender.host.narrate("found no znode ahead of its own")
            contender.lead(epoch)
            yield WAIT
            if contender.resigned:
                yield from self.leave(own)
                return

    def leave(self, own: str) -> Script:
        """Step down, then delete the znode, which notifies the next candidate."""
        self.contender.give_up()
        yield from self.contender.ask("delete", own, ANY_VERSION)

    def enter(self) -> Script:
        """Create this contender's znode, and return its path and czxid.

        The name starts with a unique ID. If the connection is lost before the reply arrives, the contender
        searches for that ID instead of creating a duplicate ("Recoverable Errors and the GUID").
        """
        host = self.contender.host
        prefix = f"{ROOT}/{host.id}.{host.random.randrange(0, 1 << GUID_BITS):x}-n_"
        while True:
            try:
                return (yield ("create", prefix, host.id, True, True))
            except ZooKeeperError as error:
                if error.code != CONNECTION_LOSS:
                    raise
            existing: tuple[str, int] | None = yield from self.find(prefix)
            if existing:
                return existing

    def find(self, prefix: str) -> Script:
        """Return the path and czxid of the znode whose path starts with `prefix`, or None.

        The sync ensures that the create is no longer in flight and that the server has caught up.
        """
        ask = self.contender.ask
        yield from ask("sync")
        for path in (yield from ask("get_children", ROOT, False)):
            if path.startswith(prefix):
                node = yield from unless("no_node", ask("get_data", path, False))
                if node is None:
                    return None
                _, _, czxid = node
                return path, czxid
        return None

    def candidates(self) -> Script:
        """Return the paths of all candidates."""
        return (yield from self.contender.read("get_children", ROOT, False))

    def ahead(self, children: Iterable[str], own: int) -> str:
        """Choose the znode to wait for. This is called each time that the contender has listed the znodes.

        Args:
            children: The paths of all contenders' znodes.
            own: The sequence number of this contender's znode.

        Returns:
            The path with the largest sequence number below `own`, or "" to lead.
        """
        return max((path for path in children if self.number(path) < own), key=self.number, default="")

    def wait_behind(self, predecessor: str) -> Script:
        """Wait until the predecessor's znode is deleted, if it still exists. The caller then lists again.

        Args:
            predecessor: The path that `ahead` has chosen.

        Yields:
            What `watch_znode` and `wait_for_event` yield.
        """
        if (yield from self.watch_znode(predecessor)):
            yield from self.wait_for_event()

    def watch_znode(self, path: str) -> Script:
        """Set a watch on a znode, with ZooKeeper's `exists`.

        Args:
            path: The path of the znode.

        Yields:
            The call to ZooKeeper.

        Returns:
            Whether the znode exists. If it is already gone, no event will report its deletion.
        """
        return (yield from self.contender.read("exists", path, True)) is not None

    def wait_for_event(self) -> Script:
        """Wait until a watch fires, or the state of the connection changes.

        Yields:
            The wait.
        """
        yield WAIT

    def confirm(self, own: str) -> Script:
        """Decide whether to lead, now that this contender's znode is the first. This recipe always does.

        It is called again after each reconnection, even if the contender has kept leading.

        Args:
            own: The path of the znode.

        Yields:
            Nothing here, but an override may wait.

        Returns:
            True to lead. False ends `campaign` without deleting the znode, so use it only if the znode
            belongs to an earlier session. To pass the leadership on, call `contender.resign()` as the leader.
        """
        return True
        yield  # makes this method a generator


class Herd(Sequential):
    """A variant in which all candidates watch the whole list, so every change wakes all (the herd effect)."""

    def candidates(self) -> Script:
        """Return the paths of all candidates, and watch them."""
        return (yield from self.contender.read("get_children", ROOT, True))

    def wait_behind(self, predecessor: str) -> Script:
        """Wait for any change."""
        yield WAIT


class Curator(Sequential):
    """Curator's LeaderLatch, which checks that the current session owns the first znode (CURATOR-696).

    After giving up a session, the latch remembers its old znode. When that znode is the first, the latch
    deletes it and creates another, so nobody has to wait until the servers expire the old session:

        0 s   the servers go down
        10 s  Curator gives up its session
        15 s  the servers are back, and restart the timeout of the old session
        16 s  the latch replaces its znode, which would otherwise have blocked the election until 25 s
    """

    client = CuratorClient
    _znode: tuple[str, int] | None = None  # its path and czxid

    def campaign(self) -> Script:
        """Campaign with one znode, then delete that znode if it still exists (LeaderLatch.reset)."""
        yield from super().campaign()
        assert self._znode is not None
        yield from unless("no_node", self.contender.ask("delete", self._znode[0], ANY_VERSION))
        self._znode = None

    def enter(self) -> Script:
        """Create a znode, unless the latch still has one from an earlier session."""
        if self._znode is None:
            self._znode = yield from super().enter()
        return self._znode

    def wait_behind(self, predecessor: str) -> Script:
        """Watch the predecessor with getData, which sets no watch if the znode is absent."""
        if (yield from unless("no_node", self.contender.read("get_data", predecessor, True))):
            yield WAIT

    def confirm(self, own: str) -> Script:
        """Return whether the current session owns the znode (LeaderLatch.checkLeadership)."""
        node = yield from unless("no_node", self.contender.read("get_data", own, False))
        if node is None:
            return False
        _, owner, _ = node
        return owner == self.contender.client.session


class Kazoo(Sequential):
    """kazoo's Election, whose leadership function runs to completion even if the session is lost."""

    client = KazooClient

    def interrupt(self, reason: str) -> None:
        """Keep leading, because kazoo does not interrupt the function."""

    def campaign(self) -> Script:
        """Campaign as usual, unless the leadership function is still running from an earlier session."""
        yield from self.contender.lead_without_znode()
        yield from super().campaign()


BY_NAME: Mapping[str, type[Sequential]] = dict(zip(RECIPES, (Sequential, Herd, Curator, Kazoo), strict=True))


# A single contended znode -----------------------------------------------------------------------


class CreateWatch(Recipe):
    """A recipe in which all contenders race to create one ephemeral znode, and retry when it is deleted."""

    def campaign(self) -> Script:
        """Lead while this contender owns the znode; otherwise wait for its deletion."""
        contender = self.contender
        yield from contender.prepare()
        while True:
            yield from contender.wait_for_connection()
            epoch: int | None = yield from self.claim()
            if epoch is not None:
                contender.host.narrate("found that it owned the znode")
                contender.lead(epoch)
                yield WAIT
                if contender.resigned:
                    contender.give_up()
                    yield from self.release()
            elif (yield from contender.read("exists", LEADER, True)) is not None:
                event: WatchedEvent | None = yield WAIT
                if event is not None and event.kind == "deleted":
                    yield from self.on_deletion(event.zxid)

    def claim(self) -> Script:
        """Try to create the znode. Return its czxid if this session owns it, and None otherwise."""
        contender = self.contender
        create = contender.ask("create", LEADER, contender.host.id, True, False)
        created: tuple[str, int] | None = yield from unless("node_exists", create)
        if created:
            _, czxid = created
            return czxid
        node = yield from unless("no_node", contender.read("get_data", LEADER, False))
        if node is None:
            return None
        _, owner, czxid = node
        return czxid if owner == contender.client.session else None

    def release(self) -> Script:
        """Delete the znode, without retrying after a connection loss.

        The first attempt may have succeeded, and a retry would then delete the next leader's znode.
        """
        try:
            yield ("delete", LEADER, ANY_VERSION)
        except ZooKeeperError as error:
            if error.code == SESSION_EXPIRED:
                raise

    def on_deletion(self, zxid: int) -> Script:
        """Do nothing: `campaign` retries the create, which only one contender can win."""
        return
        yield  # makes this method a generator


class NaiveCreate(CreateWatch):
    """An unsafe recipe from tutorials: every contender that sees the deletion leads, without a znode."""

    def on_deletion(self, zxid: int) -> Script:
        """Become the leader immediately, as every other watcher does too."""
        self.contender.host.narrate("was notified that the znode had been deleted")
        self.contender.lead(zxid)
        yield from self.contender.lead_without_znode()
