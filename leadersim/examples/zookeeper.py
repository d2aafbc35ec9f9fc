"""Leader election as ZooKeeper's clients do it: create a node, watch it, and delete it.

Source: Hunt, Konar, Junqueira and Reed, "ZooKeeper: Wait-free coordination for Internet-scale systems",
USENIX ATC 2010, §2.4, "Simple Locks".

Every client has a session, which the server ends when it has not heard from the client for the session
timeout. All clients try to create the same ephemeral node, a znode. The one that succeeds leads. The others
set a watch, and try again when they are told that the znode is gone. It is deleted when its owner resigns, or
when the owner's session expires.

A session is a lease, and rests on the same assumptions about clocks and pauses. The watch only replaces
polling. This model has one server and one znode. The protocol `zk-create-watch` adds the replicated ensemble
and the connections, and `zookeeper` the recipe that wakes only one client.

    leadersim run 02-zookeeper --protocol leadersim.examples.zookeeper:SPEC
"""

from dataclasses import dataclass, replace
from typing import Literal

from leadersim.protocol import (
    MS,
    SECOND,
    Assumptions,
    Group,
    Handler,
    Host,
    Image,
    NodeId,
    ProtocolSpec,
    Role,
    Storage,
    message,
    parameter,
    record,
)

Operation = Literal["connect", "create", "watch", "delete", "ping"]


@dataclass(frozen=True)
class Parameters:
    """The keys of the `protocol:` block of a scenario. Durations are in nanoseconds."""

    nodes: int = parameter(3, "count", "Number of clients.", minimum=1)
    session_timeout: int = parameter(
        10 * SECOND,
        "duration",
        "A session expires if the server hears nothing from its client for this long.",
        minimum=MS,
        kind="lease",
    )
    tick_time: int = parameter(
        2 * SECOND, "duration", "Interval at which the server expires sessions.", minimum=MS, kind="tick"
    )


@message
class Request:
    """A client's request, which also keeps its session alive. Executing it twice does no harm.

    The reply repeats the random `request_id`. A deletion names the znode by its `zxid`, so that a delayed
    copy of the request cannot delete a later one.
    """

    request_id: int
    operation: Operation
    session: int | None
    zxid: int | None

    @property
    def label(self) -> str:
        """The name of this message in diagrams."""
        return self.operation


@message
class Reply:
    """The client's `session`, or None if it has expired, and the `owner` and `zxid` of the znode, if any."""

    request_id: int
    session: int | None
    owner: int | None
    zxid: int | None


@message
class Deleted:
    """The notification of a watch."""


@record
class Database:
    """What the server must not forget.

    Attributes:
        last_id: The last number that was given to a session or a znode.
        sessions: The open sessions.
        owner: The session that created the znode, or None if there is no znode.
        zxid: The number of the znode. Each new one has a higher number, so it is a fencing token.
    """

    last_id: int = 0
    sessions: tuple[int, ...] = ()
    owner: int | None = None
    zxid: int | None = None


class Server:
    """The coordination service. It knows sessions, a znode and watches, but nothing about leaders."""

    def __init__(self, host: Host, group: Group, parameters: Parameters, disk: Image) -> None:
        self.host = host
        self.parameters = parameters
        self.database = disk.last(Database) or Database()
        # After a restart, every session gets a whole timeout.
        self.heard_at = dict.fromkeys(self.database.sessions, host.now())
        self.watchers: dict[NodeId, None] = {}  # a set that keeps the order in which they asked
        self.tick_timer = host.timer("tick", self.expire_sessions)
        self.handlers: dict[type, Handler] = {Request: self.on_request}

    def start(self) -> None:
        """Begin to look for expired sessions."""
        self.tick_timer.set(self.parameters.tick_time)

    def on_request(self, client: NodeId, request: Request) -> None:
        """Execute a request in its session, and reply with the state of the znode."""
        session = self.open_session() if request.operation == "connect" else request.session
        if session is None or session not in self.database.sessions:
            self.host.send(client, Reply(request.request_id, session=None, owner=None, zxid=None))
            return
        self.heard_at[session] = self.host.now()
        if request.operation == "create" and self.database.owner is None:
            zxid = self.database.last_id + 1
            self.commit(replace(self.database, last_id=zxid, owner=session, zxid=zxid))
        elif request.operation == "watch" and self.database.owner is not None:
            self.watchers[client] = None
        elif request.operation == "delete" and request.zxid == self.database.zxid:
            self.delete_znode()
        self.host.send(client, Reply(request.request_id, session, self.database.owner, self.database.zxid))

    def open_session(self) -> int:
        """Return the number of a new session."""
        session = self.database.last_id + 1
        self.commit(replace(self.database, last_id=session, sessions=(*self.database.sessions, session)))
        return session

    def expire_sessions(self) -> None:
        """End the sessions of silent clients, and delete the znode of such a session."""
        for session in self.database.sessions:
            if self.host.now() - self.heard_at[session] >= self.parameters.session_timeout:
                del self.heard_at[session]
                if self.database.owner == session:
                    self.delete_znode()
                self.commit(replace(self.database, sessions=tuple(self.heard_at)))
        self.tick_timer.set(self.parameters.tick_time)

    def delete_znode(self) -> None:
        """Delete the znode, and notify all watchers. A watch fires only once."""
        self.commit(replace(self.database, owner=None, zxid=None))
        for client in self.watchers:
            self.host.send(client, Deleted())
        self.watchers.clear()

    def commit(self, database: Database) -> None:
        """Change the database. Whatever is sent afterwards waits until the change is on disk."""
        self.database = database
        self.host.save(database)


class Client:
    """A node that wants to lead. It has one request at a time, and keeps nothing on disk."""

    def __init__(self, host: Host, group: Group, parameters: Parameters, disk: Storage) -> None:
        self.host = host
        self.server = group.servers[0]
        self.timeout = parameters.session_timeout

        self.session: int | None = None
        self.zxid: int | None = None  # that of its znode, while it leads
        self.request: Request | None = None  # until it is answered
        self.asked_at = 0

        self.retry_timer = host.timer("retry", self.send_request)
        self.ping_timer = host.timer("ping", self.keep_alive)
        self.silence_timer = host.timer("silence", lambda: self.step_down("the server is silent"))
        self.handlers: dict[type, Handler] = {Reply: self.on_reply, Deleted: self.on_deleted}

    # The recipe ---------------------------------------------------------------------------------

    def start(self) -> None:
        """Open a session."""
        self.ask("connect")

    def on_reply(self, server: NodeId, reply: Reply) -> None:
        """Create the znode if there is none, lead if it is this session's, and otherwise watch it."""
        if self.request is None or reply.request_id != self.request.request_id:
            return
        was_watching = self.request.operation == "watch"
        self.request = None
        self.session = reply.session
        self.retry_timer.cancel()
        self.ping_timer.set(self.timeout // 3)
        if reply.session is None:
            self.step_down("session expired")
            self.ask("connect")
        elif reply.zxid is None:
            self.ask("create")
        elif reply.owner == self.session:
            self.lead(reply.zxid)
        elif not was_watching:
            self.ask("watch")

    def on_deleted(self, server: NodeId, notification: Deleted) -> None:
        """Try again. The notification does not make this client the leader: all watchers get it."""
        # Any other request is left to finish, and its reply tells whether the znode exists. If a client gave
        # up its own "delete", that could still arrive and remove the znode under it after it had led again.
        if self.request is None or self.request.operation == "watch":
            self.ask("create")

    def lead(self, zxid: int) -> None:
        """Lead for two thirds of the timeout from the last request, which ends well before the session."""
        remaining = self.asked_at + 2 * self.timeout // 3 - self.host.now()
        if remaining <= 0:
            self.ask("ping")
            return
        self.silence_timer.set(remaining)
        self.ping_timer.set(remaining // 2)
        if self.zxid != zxid:
            self.zxid = zxid
            self.host.lead(zxid)

    def resign(self) -> None:
        """Stop leading and delete the znode, so that a successor need not wait for the session to expire.

        The workload `distributed-lock` calls this after each critical section.
        """
        zxid = self.zxid
        if zxid is not None:
            self.zxid = None
            self.silence_timer.cancel()
            self.host.release()
            self.ask("delete", zxid)

    def step_down(self, reason: str) -> None:
        """Stop leading, if this client leads."""
        self.zxid = None
        self.silence_timer.cancel()
        self.host.follow(reason)

    # Requests -----------------------------------------------------------------------------------

    def keep_alive(self) -> None:
        """Renew the session. A waiting client sets its watch again, in case a notification was lost."""
        self.ask("watch" if self.zxid is None else "ping")

    def ask(self, operation: Operation, zxid: int | None = None) -> None:
        """Begin a new request. Replies to earlier ones are ignored from now on."""
        self.request = Request(self.host.random.randrange(1_000_000_000), operation, self.session, zxid)
        self.asked_at = self.host.now()
        self.ping_timer.cancel()
        self.send_request()

    def send_request(self) -> None:
        """Send the request until it is answered. Real clients leave this to TCP."""
        self.host.send(self.server, self.request)
        self.retry_timer.set(self.timeout // 10)


SPEC = ProtocolSpec(
    name="example-zookeeper",
    summary="Clients race to create one ephemeral znode, and the losers watch it",
    parameters=Parameters,
    roles=(
        Role("contender", "n", count=lambda parameters: parameters.nodes, create=Client),
        Role("server", "s", count=lambda parameters: 1, create=Server, storage=Image),
    ),
    term_name="zxid",
    exclusive_leadership=True,
    releases_lock=True,
    # Two thirds of the timeout on a clock that is 10 % slow end before all of it on one that is 10 % fast.
    assumptions=Assumptions(clock_rate_ppm=100_000, pause_ns=0),
)
