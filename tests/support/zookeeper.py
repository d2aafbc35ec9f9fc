"""One contender whose questions a test answers."""

from collections.abc import Callable
from typing import Any, cast

from protocols.api import Group
from protocols.testing import FollowedNow, LedNow, RecordingHost
from protocols.zookeeper.client import CONNECTED, CONNECTION_LOSS, DISCONNECTED, EXPIRED
from protocols.zookeeper.messages import READS, Txn, WatchedEvent
from protocols.zookeeper.parameters import ZooKeeperParameters
from protocols.zookeeper.recipes import ROOT, Contender
from protocols.zookeeper.tree import DataTree

NO_STEP_TIME: dict[str, Any] = {"warm_step": (0, 0), "cold_step": (0, 0)}
"""Servers change their roles at once, so that a scripted test need not fire a timer for each step."""


Done = Callable[[str, Any], None]


class StillClient:
    """A stand-in for `ZooKeeperClient`. Its calls wait in `asked` until the test answers them."""

    def __init__(
        self,
        host: Any,
        servers: Any,
        parameters: Any,
        changed: Callable[[str], None],
        event: Callable[[WatchedEvent], None],
        late: Callable[[int], None],
    ) -> None:
        self.state = DISCONNECTED
        self.session = 0
        self.changed = changed
        self.event = event
        self.late = late
        self.asked: list[tuple[tuple[Any, ...], Done]] = []
        self.is_started = False

    def connect(self) -> None:
        """Record the attempt. The test decides when it succeeds."""
        self.is_started = True

    def call(self, operation: tuple[Any, ...], done: Done) -> None:
        """Queue a call for the test to answer. Without a connection, the call fails at once."""
        if self.state != CONNECTED:
            done(CONNECTION_LOSS, None)
        else:
            self.asked.append((operation, done))

    def become(self, state: str, error: str = "") -> None:
        """Report a new state, then fail the outstanding calls with `error`."""
        asked = self.asked
        self.asked = []
        self.state = state
        self.changed(state)
        for _, done in asked:
            done(error, None)


class Desk:
    """The contender n1, whose calls the test executes one at a time on a `DataTree`.

    The contender starts connected, and has just asked to create the parent znode, which already exists.
    """

    def __init__(self, recipe: type[Any], **parameters: Any) -> None:
        self.host = RecordingHost("n1")
        self.tree = DataTree()
        self.zxid = 1000
        self.watched: list[tuple[str, str]] = []
        still = type(recipe.__name__, (recipe,), {"client": StillClient})
        group = Group(("n1",), ("s1",))
        self.contender = Contender(self.host, group, ZooKeeperParameters(**parameters), None, still)
        self.client = cast(StillClient, self.contender.client)
        self.do(1, "create_session", 10)
        self.do(self.zxid, "create", ROOT, None, False, False)
        self.contender.start()
        assert self.client.is_started
        self.connect()

    def do(self, session: int, *operation: Any) -> Any:
        """Apply a transaction of `session`, and fire the contender's watches that it triggers."""
        self.zxid += 1
        outcome = self.tree.apply(Txn(self.zxid, session, 0, operation))
        for kind, path in outcome.events:
            if (kind, path) in self.watched:
                self.watched.remove((kind, path))
                self.client.event(WatchedEvent(kind, path, self.zxid))
        return outcome

    def other(self, prefix: str = f"{ROOT}/other-n_", sequential: bool = True) -> int:
        """Let another client open a session and create an ephemeral znode. Return that session."""
        session: int = self.do(0, "create_session", 10).value
        self.do(session, "create", prefix, "other", True, sequential)
        return session

    def connect(self) -> None:
        """Connect the contender. It resumes its session, or gets a new session if it has none."""
        if not self.client.session:
            self.client.session = self.do(0, "create_session", 10).value
        self.client.become(CONNECTED)

    def lose(self) -> None:
        """Lose the connection."""
        self.client.become(DISCONNECTED, CONNECTION_LOSS)

    def expire(self) -> None:
        """Tell the contender that its session has expired. Its znodes stay until the test closes it."""
        if self.client.state == CONNECTED:  # a client learns of the expiry only when it reconnects
            self.lose()
        self.client.session = 0
        self.client.become(EXPIRED)
        self.client.become(DISCONNECTED)

    @property
    def question(self) -> tuple[Any, ...] | None:
        """The contender's oldest unanswered operation, or None."""
        return self.client.asked[0][0] if self.client.asked else None

    def step(self) -> None:
        """Execute the oldest unanswered operation, and answer it."""
        operation, done = self.client.asked.pop(0)
        done(*self._execute(operation))

    def step_and_lose(self) -> None:
        """Execute the oldest unanswered operation, but lose the connection before the answer arrives."""
        operation, _ = self.client.asked[0]
        self._execute(operation)
        self.lose()

    def settle(self, until: str = "") -> list[str]:
        """Answer operations until the contender waits, or until it asks for the operation named `until`.

        Return the names of the operations that were answered.
        """
        answered: list[str] = []
        while self.question is not None and self.question[0] != until:
            assert len(answered) < 100, "the recipe never stops making calls"
            answered.append(self.question[0])
            self.step()
        return answered

    def _execute(self, operation: tuple[Any, ...]) -> tuple[str, Any]:
        name, *rest = operation
        if name == "sync":
            return "", None
        if name not in READS:
            outcome = self.do(self.client.session, *operation)
            return outcome.error, outcome.value
        path, watch = rest
        error, value = self.tree.read(name, path)
        if watch and not error:
            kinds = ("children",) if name == "get_children" else ("deleted", "created", "changed")
            self.watched += [(kind, path) for kind in kinds]
        return error, value

    # What the test looks at ---------------------------------------------------------------------

    @property
    def leads(self) -> int | None:
        """The epoch in which the contender has told its host that it leads, or None."""
        found = None
        for effect in self.host.effects:
            if isinstance(effect, LedNow):
                found = effect.term
            elif isinstance(effect, FollowedNow):
                found = None
        return found

    def own(self) -> list[str]:
        """Return the paths of the contender's znodes, whichever session they belong to."""
        return [path for path, node in self.tree.nodes.items() if node.data == "n1"]
