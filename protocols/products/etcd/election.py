"""Elections on etcd: the recipes of `client/v3/concurrency`, and the contenders that run them.

Each contender creates a key under a common prefix, and the owner of the key with the lowest create revision
leads. That revision is the fencing token. Each contender watches only its predecessor's key, so a leader
change wakes one contender.

Source: `client/v3/concurrency` (election.go, mutex.go, key.go); etcd documentation, "Interacting with etcd";
`etcdctl elect`, `etcdctl lock`.
"""

from collections.abc import Callable, Mapping

from protocols.api import MS, Group, Handler, Host, NodeId, Stop, Storage
from protocols.common.script import Sleep
from protocols.products.etcd.client import Changed, Deleted, Do, EtcdClient, EtcdScriptRunner, Script, Session
from protocols.products.etcd.messages import (
    Compare,
    Delete,
    Failed,
    Get,
    GetResponse,
    KeyValue,
    LeaseGrant,
    LeaseGrantResponse,
    LeaseId,
    Put,
    PutResponse,
    Txn,
    TxnResponse,
)
from protocols.products.etcd.parameters import EtcdParameters

PREFIX = "/election"

# Recipes -----------------------------------------------------------------------------------------


class ElectionError(Exception):
    """A recipe failed because a request timed out, or the session or the leadership ended."""


def ask(operation: object) -> Script:
    """Return the response to a request.

    Raises:
        ElectionError: there was no answer, or the store refused since the lease is gone.
    """
    response = yield Do(operation)
    if response is None:
        raise ElectionError("no answer")
    if isinstance(response, Failed):
        raise ElectionError("session expired")
    return response


def wait_deletes(prefix: str, newest: int) -> Script:
    """Wait until every key created at or before revision `newest` is deleted (`waitDeletes`)."""
    while True:
        response: GetResponse = yield from ask(Get(prefix, True, "last_create", newest))
        if not response.kvs:
            return
        if not (yield Deleted(response.kvs[0].key, response.revision)):
            raise ElectionError("compacted")


class QueueEntry:
    """A session's place in the queue: a key under the prefix, named after the session's lease."""

    def __init__(self, lease: LeaseId, prefix: str) -> None:
        self.lease = lease
        self.prefix = prefix + "/"
        self.key = f"{self.prefix}{lease:x}"
        self.revision = 0  # the create revision of the key, which is the fencing token; 0: no key

    def queue_up(self, value: str, *reads: Get) -> Script:
        """Create the key unless it exists, run `reads` in the same transaction, and return the response."""
        missing = Compare(self.key, "create_revision", "=", 0)
        put = Put(self.key, value, self.lease)
        response: TxnResponse = yield from ask(Txn((missing,), (put, *reads), (Get(self.key), *reads)))
        if response.succeeded:
            self.revision = response.revision
        else:
            self.revision = response.read_by(0)[0].create_revision
        return response


class Election(QueueEntry):
    """`concurrency.Election`."""

    def __init__(self, lease: LeaseId, prefix: str, recheck: bool) -> None:
        super().__init__(lease, prefix)
        self._recheck = recheck

    def campaign(self, value: str) -> Script:
        """Join the queue and wait until all earlier keys are deleted (`Campaign`).

        etcd does not then check that the contender's own key still exists. The `recheck` option adds that
        check.
        """
        response: TxnResponse = yield from self.queue_up(value)
        if not response.succeeded and response.read_by(0)[0].value != value:
            try:
                yield from self.proclaim(value)
            except ElectionError:
                yield from self.resign()
                raise
        yield from wait_deletes(self.prefix, self.revision - 1)
        if self._recheck:
            mine: GetResponse = yield from ask(Get(self.key))
            if not mine.kvs:
                raise ElectionError("session expired")

    def proclaim(self, value: str) -> Script:
        """Announce another value without another election (`Proclaim`)."""
        response: TxnResponse = yield from ask(Txn(self._guard(), (Put(self.key, value, self.lease),)))
        if not response.succeeded:
            self.revision = 0
            raise ElectionError("not leader")

    def resign(self) -> Script:
        """Delete the key if it is still the same one (`Resign`)."""
        if self.revision:
            guard = self._guard()
            self.revision = 0
            yield from ask(Txn(guard, (Delete(self.key),)))

    def _guard(self) -> tuple[Compare, ...]:
        return (Compare(self.key, "create_revision", "=", self.revision),)


class Mutex(QueueEntry):
    """`concurrency.Mutex`."""

    def lock(self) -> Script:
        """Join the queue, wait for all earlier keys to go, and check that this key still exists (`Lock`)."""
        response: TxnResponse = yield from self.queue_up("", Get(self.prefix, True, "first_create"))
        if response.read_by(1)[0].create_revision == self.revision:
            return
        try:
            yield from wait_deletes(self.prefix, self.revision - 1)
            mine: GetResponse = yield from ask(Get(self.key))
        except ElectionError:
            yield from self.unlock()
            raise
        if not mine.kvs:
            raise ElectionError("session expired")

    def unlock(self) -> Script:
        """Delete the key without checking that it is the same one (`Unlock`)."""
        if self.revision:
            self.revision = 0
            yield from ask(Delete(self.key))


def observe(host: Host, prefix: str) -> Script:
    """Report each new leader, indefinitely (`Observe`). A short-lived leader may be missed."""
    while True:
        response = yield Do(Get(prefix, True, "first_create"))
        if response is None:
            yield Sleep(500 * MS)
        elif response.kvs:
            yield from _follow(host, response.kvs[0], response.revision)
        else:
            yield Changed(prefix, response.revision + 1, True)


def _follow(host: Host, leader: KeyValue, revision: int) -> Script:
    """Report a leader, and wait until its key is deleted."""
    if leader.value != host.id:
        host.note("leader_known", leader.value, leader.create_revision)
    while True:
        events = yield Changed(leader.key, revision + 1)
        if events is None or any(event.kind == "delete" for event in events):
            return
        revision = events[-1].kv.mod_revision


# Contenders --------------------------------------------------------------------------------------


class Contender:
    """One incarnation of an application that campaigns for leadership; implements `protocols.api.Process`.

    It opens a session, runs the recipe, leads until the session ends, and repeats.
    """

    def __init__(self, host: Host, group: Group, parameters: EtcdParameters, image: Storage) -> None:
        self.host = host
        self.parameters = parameters
        self._number = group.contenders.index(host.id)
        self.client = EtcdClient(host, group.servers, parameters)
        self.handlers: Mapping[type, Handler] = {Stop: self._on_stop}
        self.session = Session(self.client, parameters, self._on_session_end)
        self.term: int | None = None  # None unless it is the leader
        self._lease = host.instance_id
        self._granted_at = 0  # of the current session, on the local clock
        self._release: Callable[[], Script] | None = None  # the recipe's way to resign
        self._task = EtcdScriptRunner(self.client, "task")
        self._again = host.timer("start again", self._begin)
        self._hold = host.timer("hold", self.resign)

    def start(self) -> None:
        """Connect and start campaigning."""
        self.client.start()
        if self.parameters.observe:
            EtcdScriptRunner(self.client, "observe").run(observe(self.host, PREFIX + "/"))
        self._begin()

    def leads(self) -> int | None:
        """Return the term in which this contender considers itself the leader right now, or None."""
        return self.term if self.session.alive or not self.parameters.obey_done else None

    def resign(self) -> None:
        """Resign and rejoin the queue. Does nothing unless this contender is the leader."""
        if self.term is None:
            return
        self._stop_leading(self.host.release, "resigned")
        if self._release is None:
            self._leave()
        else:
            self._task.run(self._resign(self._release))

    def contend(self) -> Script:
        """Run the recipe, and lead.

        Raises:
            ElectionError: the recipe failed.
        """
        lease = self.session.lease
        if self.parameters.recipe == "mutex":
            mutex = Mutex(lease, PREFIX)
            yield from mutex.lock()
            self._release = mutex.unlock
            self.host.narrate("found no key ahead of its own")
            self.lead(mutex.revision)
        else:
            election = Election(lease, PREFIX, self.parameters.recheck_key)
            yield from election.campaign(self.host.id)
            self._release = election.resign
            self.host.narrate("found no key ahead of its own")
            self.lead(election.revision)

    def lead(self, term: int) -> None:
        """Become the leader, unless the session has already ended."""
        if not self.session.alive and self.parameters.obey_done:
            self.session.may_revive = False  # or its key would block the election, although it does not lead
            return
        self.term = term
        self.host.lead(term)
        self.host.note("leader_known", self.host.id, term)
        if self.parameters.hold_for:
            self._hold.set(self.parameters.hold_for)

    def _begin(self) -> None:
        self._task.run(self._attempt())

    def _attempt(self) -> Script:
        """Contend in a new session."""
        # Lease IDs are unique: they combine the contender's index with a number of its own.
        self._lease += 1
        asked_at = self.host.now()
        lease = (self._number + 1) << 52 | self._lease
        response = yield Do(LeaseGrant(lease, self.parameters.ttl))
        if isinstance(response, LeaseGrantResponse):
            self._granted_at = self.host.now()
            self.session.begin(lease, asked_at)
            yield from self._contend()
        else:
            self.host.narrate("could not get a new lease")
            self._again.set(self.parameters.retry_interval)

    def _contend(self) -> Script:
        try:
            yield from self.contend()
        except ElectionError as error:
            self.host.narrate("gave up its campaign ({error})", error=str(error))
            # `KeyPerNode` keeps campaigning while it leads, and its key goes with the session.
            self._stop_leading(self.host.follow, "campaign failed")
            self._leave()

    def _resign(self, release: Callable[[], Script]) -> Script:
        try:
            yield from release()
        except ElectionError:
            # The delete may still take effect later, and would remove a new key of this session too.
            self._leave()
        else:
            yield from self._contend()

    def _leave(self) -> None:
        """Close the session, and start again after retry_interval."""
        self.session.close()
        self._again.set(self.parameters.retry_interval)

    def _on_stop(self, source: NodeId, command: Stop) -> None:
        """Give up the leadership or the place in the queue, and exit, as `etcdctl elect` and `lock` do.

        They delete their key. Closing the session has the same effect, and also covers a key whose creation
        is still in flight.
        """
        self._stop_leading(self.host.release, "resigned")
        self._task.cancel()
        self._again.cancel()
        if self.session.over:
            command.done()
        else:
            self.session.close(command.done)

    def _stop_leading(self, report: Callable[[str], None], reason: str) -> None:
        self._hold.cancel()
        if self.term is not None:
            self.term = None
            report(reason)

    def _on_session_end(self, reason: str) -> None:
        """Step down and start again, because the key is deleted with the session's lease."""
        if self.term is not None and not self.parameters.obey_done:
            return
        self._stop_leading(self.host.follow, reason)
        if self.host.now() - self._granted_at < self.parameters.retry_interval:
            # A deposed primary denies every new lease at once, so the contender would spin.
            self._task.cancel()
            self._again.set(self.parameters.retry_interval)
        else:
            self._begin()


# Elections from tutorials ------------------------------------------------------------------------
# These recipes are deliberately unsafe. Their sessions, leases and watches work correctly.


class KeyPerNode(Contender):
    """An unsafe recipe in which each node puts its own key, and leads if the key had no previous value.

    Otherwise the node checks again after every change under the prefix. No other node writes its key, so
    every node leads. Seen in tutorials that put `/election/<node id>` and inspect the previous value.
    """

    def contend(self) -> Script:
        """Put this node's key and inspect its previous value, repeating after each change until it leads."""
        key = f"{PREFIX}/{self.host.id}"
        while True:
            # etcd returns the previous value with the put (PrevKv).
            put = Put(key, self.host.id, self.session.lease)
            response: TxnResponse = yield from ask(Txn((), (Get(key), put)))
            if all(kv.lease == self.session.lease for kv in response.read_by(0)):
                break  # leaders that went on would answer each other's puts for ever
            if (yield Changed(f"{PREFIX}/", response.revision + 1, True)) is None:
                raise ElectionError("compacted")
        self.lead(response.revision)


class BlindPut(Contender):
    """An unsafe recipe in which nodes put the same key unconditionally, and every writer leads.

    A node does not notice that its value was overwritten. Seen in tutorials that "write the leader key with a
    lease" instead of using a transaction on create_revision = 0.
    """

    def contend(self) -> Script:
        """Wait until the key is absent, put it, and become the leader."""
        key = PREFIX + "/leader"
        while True:
            response: GetResponse = yield from ask(Get(key))
            if not response.kvs:
                break
            if (yield Changed(key, response.revision + 1)) is None:
                raise ElectionError("compacted")
        done: PutResponse = yield from ask(Put(key, self.host.id, self.session.lease))
        self.lead(done.revision)
