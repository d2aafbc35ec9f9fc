"""A contender, which acquires the lock through the agent on its machine."""

from functools import partial
from typing import Any

from protocols.api import (
    SECOND,
    Group,
    Host,
    NodeId,
    Storage,
)
from protocols.common.script import Call, Script, ScriptRunner, Sleep
from protocols.lease.base import Contender
from protocols.products.hashicorp.consul.messages import (
    Done,
    Get,
    Key,
    Renew,
    Session,
    Write,
)
from protocols.products.hashicorp.consul.parameters import (
    CLIENT_TIMEOUT,
    HOLD_TIMEOUT,
    ISOLATED_SUSPICIONS,
    JITTER_FRACTION,
    LOCK_RETRY_TIME,
    QUERY_TIME,
    QUERY_TIME_MAX,
    ConsulLockParameters,
)
from protocols.products.hashicorp.consul.rpc import Failed, Pool


class Lock(Contender):
    """A process that uses `api.Lock`, and the agent on its machine. The lock's index is its term."""

    def __init__(self, host: Host, group: Group, parameters: ConsulLockParameters, image: Storage) -> None:
        super().__init__(host, release_on_stop=parameters.release_on_stop)
        self.parameters = parameters
        # In random order, as in the agent's RebalanceServers.
        self.servers = host.random.sample(group.servers, len(group.servers))
        self.server = self.servers[0]
        self.pool = Pool(host)
        self.session = Session(host.id, self.next_request())
        self._renewals = ScriptRunner(host, self._renew_periodically(), name="renewal", send=self.send)

    def run(self) -> Script:
        """Acquire the lock with a new session, hold it until it is lost, and repeat."""
        while True:
            self.session = Session(self.host.id, self.next_request())
            if type((yield self._write("create"))) is Done:
                self._renewals.switch(self._renew_periodically())
                yield from self._acquire()
                term = self.term
                if term is not None:
                    reason: str | None = yield from self._monitor()
                    yield from self._finish_work()
                    if reason is None:
                        self.give_up()
                    else:
                        self.lose(reason)
                yield from self.release(term)
                if term is not None:
                    continue
            self.host.narrate(
                "waited {lasts_ns} after a request for the lock had failed",
                lasts_ns=self.parameters.retry_interval,
            )
            yield Sleep(self.parameters.retry_interval)

    def _acquire(self) -> Script:
        """Wait until the lock is free and take it, unless a request fails (Lock.Lock)."""
        index = None
        wait_ns = min(self.parameters.lock_wait_time, QUERY_TIME_MAX)
        is_refused = False
        while type(key := (yield self._get(index, wait_ns))) is Key:
            index = None
            if key.holder == self.session:
                self.host.narrate("found that its session held the lock")
                self.lead(key.index)
                return
            if key.holder is not None:
                self.learn(key.holder.node, key.index)
                index = key.index
            elif is_refused:  # by the lock-delay
                self.host.narrate("waited {wait_ns} before it asked again", wait_ns=LOCK_RETRY_TIME)
                yield Sleep(LOCK_RETRY_TIME)
            elif type(reply := (yield self._write("acquire"))) is not Done:
                return
            elif reply.ok:
                self.host.narrate("acquired the lock")
                if not (setup_ns := self.parameters.setup_time):
                    self.lead(reply.index)
                    return
                self.host.narrate("took {lasts_ns} to become active", lasts_ns=setup_ns)
                yield Sleep(setup_ns)
                is_refused = False
                continue  # it leads if it still holds the lock
            is_refused = key.holder is None and not is_refused

    def _monitor(self) -> Script:
        """Watch the lock, and return why it was lost, or None when it is to be released (monitorLock)."""
        index = None
        retries = self.parameters.monitor_retries
        while not self.is_tenure_over():
            key = yield self._get(index, QUERY_TIME, consistent=True)
            if type(key) is Key:
                if key.holder != self.session:
                    self.host.narrate("found that its session no longer held the lock")
                    return "lock lost"
                index = key.index
                retries = self.parameters.monitor_retries
            elif not self.is_tenure_over():
                if not retries:
                    self.host.narrate("could not read the lock at its last attempt")
                    return "Consul unavailable"
                yield Sleep(self.parameters.monitor_retry_time)
                index = None
                retries -= 1
        return None

    def _finish_work(self) -> Script:
        """Work on for the grace period, unless the work has ended by itself (killChild)."""
        grace_ns = self.parameters.grace_period
        if grace_ns and not self.is_tenure_over():
            self.host.narrate("gave its work {lasts_ns} to end", lasts_ns=grace_ns)
            yield from self.rest(grace_ns)

    def release(self, term: int | None) -> Script:
        """Release the lock, which starts no lock-delay, and end the session (Lock.Unlock)."""
        if term is not None:
            yield self._write("release")
        self._renewals.switch(self._destroy())

    def _destroy(self) -> Script:
        yield self._write("destroy")

    def _renew_periodically(self) -> Script:
        """Renew the session (RenewPeriodic). It gives up after one TTL of failures, and tells nobody."""
        ttl = self.parameters.session_ttl
        renewed_at = self.clock()
        pause = ttl // 2
        while self.clock() - renewed_at <= ttl:
            yield Sleep(pause)
            reply = yield self.call(self.server, Renew(self.next_request(), self.session), CLIENT_TIMEOUT)
            if type(reply) is not Done:
                pause = SECOND
            elif reply.ok:
                renewed_at = self.clock()
                pause = ttl // 2
            else:
                return

    def _write(self, operation: str) -> Call:
        return self.call(self.server, Write(self.next_request(), operation, self.session), CLIENT_TIMEOUT)

    def _get(self, index: int | None, wait_ns: int, consistent: bool = False) -> Call:
        timeout_ns = CLIENT_TIMEOUT if index is None else wait_ns + wait_ns // JITTER_FRACTION + HOLD_TIMEOUT
        return self.call(self.server, Get(self.next_request(), index, wait_ns, consistent), timeout_ns)

    def send(self, to: NodeId, message: Any) -> None:
        """Send a request through the agent, which turns to the next server after an error."""

        def deliver(reply: object) -> None:
            if type(reply) is Failed and self.server == to:
                self.server = self.servers[(self.servers.index(to) + 1) % len(self.servers)]
            self._script.on_reply(to, reply)
            self._renewals.on_reply(to, reply)

        if self.pool.is_given_up(to, ISOLATED_SUSPICIONS * self.parameters.suspicion_timeout):
            self.pool.alarms.after(0, partial(deliver, Failed(message.request, "no known servers")))
        else:
            self.pool.call(to, message, deliver)
