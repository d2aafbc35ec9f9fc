"""The bugs that `leadersim fuzz` finds in Python libraries.

To add one:

1. Write a service that uses the library in `services/`, and copy the scenario that `fuzz` writes for it to
   `scenarios/NAME.yaml`.
2. Write `shows_bug(port)` in `real/NAME.py`, with underscores. It uses a real server, and no simulation. For
   peers that need no server, `shows_bug()` starts real processes.
3. Add an entry below, and run `python -m validation.bugs.found NAME --real` and
   `python -m validation.bugs.page`.
"""

from dataclasses import dataclass
from enum import Enum
from pathlib import Path

import yaml

FOLDER = Path(__file__).parent


class Consequence(Enum):
    """A failure that happens at no line of a library. Its value lists the properties that report it."""

    TWO_HOLDERS = ("exclusive_leadership",)
    LOST_WRITE = ("state_machine_safety",)
    NO_LEADER = ("convergence", "progress")


@dataclass(frozen=True)
class Find:
    """A bug in a current release.

    Attributes:
        name: The name of its scenario.
        title: What goes wrong, in a few words.
        requirements: The pinned release, followed by the pinned clients that it needs.
        server: The real server on which it was confirmed, as a key of `real.servers.SERVERS`, or None for
            peers.
        faulty_line: The line to change, and its function.
        ends_at: The line at which its scenario waits or raises, which tells it from other failures. If
            the library has no such line, it is the outcome.
        cases: The number of test cases within which `fuzz` finds it, with a margin for changes to the search.
            It is 0 if another bug of the release hides it from a search.
        description: What goes wrong, in Markdown like the following texts.
        fix: A change that was seen to cure it.
        confirmation: What the script does to the real server or processes, and what happens then.
        tracker: What a search of the library's issues and history found.
        report: Its result for the table, such as a link to an earlier report of this very bug.
        pip: The release of pip that installs the requirements, if current ones refuse them.
    """

    name: str
    title: str
    requirements: tuple[str, ...]
    server: str | None
    faulty_line: str
    ends_at: str | Consequence
    cases: int
    description: str
    fix: str
    confirmation: str
    tracker: str
    report: str = "none that we found"
    pip: str | None = None

    @property
    def release(self) -> str:
        """The library and its version, such as `kazoo 2.11.0`."""
        return self.requirements[0].replace("==", " ")

    @property
    def path(self) -> Path:
        """The file of its scenario."""
        return FOLDER / "scenarios" / f"{self.name}.yaml"

    @property
    def protocol(self) -> str:
        """Its service, as `module:SPEC`."""
        return str(yaml.safe_load(self.path.read_text("utf-8"))["protocol"]["name"])

    @property
    def script(self) -> str:
        """The module that shows it on a real server."""
        return f"validation.bugs.found.real.{self.name.replace('-', '_')}"


HUEY_TRACKER = (
    "We found no report. `ttl` is new in 3.4.0, and the issues that we found are all older, so our index may "
    "end too early."
)

FINDS = (
    Find(
        name="pysyncobj-repeated-batch",
        title="A follower discards entries that it has acknowledged",
        requirements=("pysyncobj==0.3.17",),
        server=None,
        faulty_line="pysyncobj/syncobj.py:1004 in __onMessageReceived",
        ends_at=Consequence.LOST_WRITE,
        cases=200,
        description="A follower cuts its log before it appends a batch, even if the batch repeats what it "
        "has and nothing conflicts. The leader has already counted the entries behind that batch. If the "
        "leader fails before it has sent them again, the next leader lacks acknowledged writes. We found "
        "this bug by reading the source, and then tuned the bursts of `proposals` and the faults after a "
        "commit until `fuzz` found it too. A repeated snapshot also clears the entries behind it (line "
        "1024). `fuzz` found that by itself, but we have seen it only in simulation.",
        fix="Skip the entries that the log already has, and cut it only at a conflict. Advance the commit "
        "index no further than the end of the batch. Do not install a snapshot whose last entry the node "
        "already has.",
        confirmation="Three processes have links of 10 Mbit/s. Their leader acknowledges 100 writes of "
        "10 kB, and is killed. In 7 of 10 runs, the next leader lacked between 2 and 79 of them. With faster "
        "links, none was lost.",
        tracker="We found no report. The library logs a critical message if the entries that it cuts have "
        "already been applied.",
    ),
    Find(
        name="pysyncobj-snapshot",
        title="A deposed leader acknowledges writes that were never committed",
        requirements=("pysyncobj==0.3.17",),
        server=None,
        faulty_line="pysyncobj/syncobj.py:1033 in __onMessageReceived",
        ends_at=Consequence.LOST_WRITE,
        cases=40,
        description="A node adopts the leader's commit index from each part of a snapshot, although nothing "
        "has shown that its own log matches the leader's. A deposed leader thus applies its uncommitted "
        "writes, and reports their success. The snapshot then replaces them. The search that we had tuned "
        "for the previous bug found this one, once the service compacted its log after 20 entries.",
        fix="Leave the commit index alone until the snapshot is installed.",
        confirmation="Three nodes talk over loopback, with the default threshold of 5,000 entries. The old "
        "leader reports success for ten writes, of which the new leader has none.",
        tracker="We found no report.",
    ),
    Find(
        name="pysyncobj-restart",
        title="A restart just after a snapshot discards the rest of the journal",
        requirements=("pysyncobj==0.3.17",),
        server=None,
        faulty_line="pysyncobj/syncobj.py:1493 in __loadDumpFile",
        ends_at=Consequence.LOST_WRITE,
        cases=0,
        description="With `fullDumpFile`, a node writes a snapshot, and trims its journal in a later tick. "
        "If it dies in between, the journal does not begin where the snapshot ends. At its next start, the "
        "node then clears the whole journal, including the acknowledged entries behind the snapshot. `fuzz` "
        "found this in a copy in which we had fixed the two previous bugs. In the release, it reports one "
        "of those first.",
        fix="If the journal contains the last entries of the snapshot, trim it up to them and keep the rest.",
        confirmation="Three nodes talk over loopback, and one is down. The follower stores ten writes, "
        "which the leader acknowledges. The script forces a compaction on the follower, and stops both nodes "
        "one tick later. The follower and the third node then elect a leader that has none of the ten.",
        tracker="We found no report. [#197](https://github.com/bakwc/PySyncObj/pull/197) is about a journal "
        "that is too short after a power failure.",
    ),
    Find(
        name="etcd3gw-with",
        title="The context manager enters without the lock",
        requirements=("etcd3gw==2.8.0",),
        server="etcd",
        faulty_line="etcd3gw/lock.py:123 in __enter__",
        ends_at=Consequence.TWO_HOLDERS,
        cases=10,
        description="`acquire` tries once, and returns False if the lock is taken. The context manager "
        "ignores that result, so a second client runs its block at the same time as the holder. This needs "
        "no fault.",
        fix="Repeat `acquire`, with a short sleep, until it succeeds.",
        confirmation="On etcd 3.4, a second client enters its block while the first holds the lock.",
        tracker="We could not search its tracker, which is on Launchpad. Its Git history until June 2026 has "
        "no fix. [python-etcd3 #1314](https://github.com/kragniz/python-etcd3/issues/1314) reports the same "
        "behaviour in another client.",
        report="unknown; we could not search its tracker",
    ),
    Find(
        name="kubernetes-asyncio-deadline",
        title="A leader whose renewal hangs keeps leading",
        requirements=("kubernetes_asyncio==37.3.0", "aiohttp==3.14.5"),
        server="kubernetes",
        faulty_line="kubernetes_asyncio/leaderelection/leaderelection.py:116 in renew_loop",
        ends_at=Consequence.TWO_HOLDERS,
        cases=50,
        description="`renew_deadline` is checked only between attempts, and requests have no timeout. A "
        "partitioned leader waits for its reply, and still leads when its successor starts. `fuzz` counts "
        "this as a failure because the service declares that it tolerates a partition.",
        fix="Limit each attempt to the time that is left until the deadline, with `asyncio.wait_for`, and "
        "stop leading when it times out.",
        confirmation="On kube-apiserver 1.34, with a lease of 6 s and a deadline of 3 s, both contenders "
        "lead 25 s after the leader's connection has stalled.",
        tracker="We found no report. client-go had the same bug until "
        "[kubernetes #65094](https://github.com/kubernetes/kubernetes/pull/65094). We knew of it from "
        "[the gallery](gallery.md#a-bug-in-the-kubernetes-clients) before this search.",
    ),
    Find(
        name="dramatiq-double-release",
        title="A lost reply releases a slot twice",
        requirements=("dramatiq==2.2.1", "redis==8.2.1"),
        server="redis",
        faulty_line="dramatiq/rate_limits/backends/redis.py:80 in decr",
        ends_at=Consequence.TWO_HOLDERS,
        cases=80,
        description="`ConcurrentRateLimiter` releases a slot by lowering a counter in a transaction, which "
        "it repeats after a `WatchError`. redis-py also raises that error if the connection is lost, even "
        "though the server has executed the transaction. The repetition then frees the slot of another "
        "holder. `fuzz` found this bug.",
        fix="Do not repeat the release after a lost connection. At worst, the slot then stays taken until "
        "the counter expires.",
        confirmation="On Redis 7.0, one reset at a release lets three clients hold a limiter with two slots.",
        tracker="We found no report.",
    ),
    Find(
        name="cashews-ping",
        title="A waiter whose PING fails enters without the lock",
        requirements=("cashews==7.6.0", "redis==8.2.1"),
        server="redis",
        faulty_line="cashews/backends/interface.py:165 in lock",
        ends_at=Consequence.TWO_HOLDERS,
        cases=40,
        description="After a refused `SET`, the lock sends a `PING`, and runs the block without the lock if "
        "that fails. According to a comment, this is meant for a Redis that is down while errors are "
        "suppressed. But one lost reply is enough, although Redis has just said that the lock is taken, and "
        "it happens with `suppress=False` too. `fuzz` found this bug.",
        fix="Keep waiting if the `PING` fails.",
        confirmation="On Redis 7.0, with `suppress=False`, a waiter enters beside the holder after one "
        "reset.",
        tracker="We found no report.",
    ),
    Find(
        name="pglock-with",
        title="A waiter whose connection breaks enters without the lock",
        requirements=("django-pglock==1.8.0", "django==6.1.4", "psycopg[binary]==3.3.11"),
        server="postgres",
        faulty_line="pglock/core.py:387 in acquire",
        ends_at=Consequence.TWO_HOLDERS,
        cases=20,
        description="`advisory` takes every `OperationalError` for a lock timeout, and then runs its block "
        "with the value False. Without a `timeout`, the examples of the library do not look at that value, "
        "because the call waits for the lock. A waiter whose connection breaks, or whose statement is "
        "cancelled, thus works beside the holder. `fuzz` found this bug.",
        fix="Raise the error unless the caller has set a timeout. Until then, pass "
        "`side_effect=pglock.Raise`.",
        confirmation="On PostgreSQL 15, a waiter enters beside the holder after one reset.",
        tracker="We found no report.",
    ),
    Find(
        name="huey-foreign-release",
        title="A late worker releases its successor's lock",
        requirements=("huey==3.5.6", "redis==8.2.1"),
        server="redis",
        faulty_line="huey/api.py:1106 in __exit__",
        ends_at=Consequence.TWO_HOLDERS,
        cases=80,
        description="A task lock does not record its owner, and the end of a `with` block deletes it "
        "unconditionally. A worker that has outlasted its `ttl` thus frees the lock of its successor, and "
        "a further task starts although the successor is within its own `ttl`. huey documents that `clear` "
        "and `release` remove anybody's lock, but not that the end of the block does.",
        fix="Store a random token at each acquisition. At the end of the block, delete the lock in a Lua "
        "script, and only if it still has that token.",
        confirmation="On Redis 7.4, a worker stays in its block for 1.5 s with a `ttl` of 1 s. A third "
        "worker then gets the lock that the second has just taken for 60 s.",
        tracker=HUEY_TRACKER,
    ),
    Find(
        name="huey-no-expiry",
        title="A lock with a ttl never expires",
        requirements=("huey==3.5.6", "redis==8.2.1"),
        server="redis",
        faulty_line="huey/storage.py:665 in put_if_empty",
        ends_at=Consequence.NO_LEADER,
        cases=30,
        description="`RedisHuey` takes the lock with `HSETNX`, and sets its `ttl` with a second command. If "
        "the worker dies or loses its connection between them, the lock stays until somebody clears it. "
        "According to huey's documentation, `ttl` is there to prevent that. `RedisExpireHuey` needs only "
        "one command.",
        fix="Run both commands in one Lua script.",
        confirmation="On Redis 7.4, after the same fault, a lock with a `ttl` of 1 s is still taken 5 s "
        "later.",
        tracker=HUEY_TRACKER,
    ),
    Find(
        name="pyraftlog-clock-offset",
        title="Nodes whose clocks differ elect no leader",
        requirements=("pyraftlog==3.0.0", "msgpack==1.2.4", "redis==8.2.1"),
        server=None,
        faulty_line="pyraftlog/transport.py:265 in _socket_receive",
        ends_at=Consequence.NO_LEADER,
        cases=100,
        description="The TCP transport means to log a message that took more than 1 s, as measured by the "
        "wall clocks of its sender and its receiver. It calls the node instead of the node's `log`, catches "
        "the TypeError, and drops the message. Two nodes whose clocks are more than 1 s apart therefore "
        "never complete a request. One such clock leaves a cluster of three unable to survive the crash of "
        "another node. Raft needs no synchronised clocks, and pyraftlog does not ask for them.",
        fix="Call `log`, as the Redis transport does.",
        confirmation="Three processes on loopback elect a leader. With offsets of -2 s, 0 s and 2 s added "
        "to `time.time`, they elect none in 20 s.",
        tracker="Its package names no tracker or repository, and we found none.",
        report="unknown; we found no tracker",
        pip="24.0",  # later ones reject the quotation marks in the versions of its dependencies
    ),
    Find(
        name="aiozk-lost-watch",
        title="A waiter that has reconnected never wakes",
        requirements=("aiozk==0.32.0",),
        server="zookeeper",
        faulty_line="aiozk/session.py:318 in set_existing_watches",
        ends_at="aiozk/recipes/sequential.py:128",
        cases=60,
        description="After a reconnect, the client restores all watches except those for a deletion. A "
        "waiter misses the release, and blocks everybody behind it for as long as its session lives.",
        fix="Restore these watches as data watches, and keep `last_zxid` in `establish_session` (lines 161 "
        "and 176). Without the second change, the client claims to have seen nothing, and the server uses "
        "the watch up at once to report changed data.",
        confirmation="On ZooKeeper 3.8.0, after one reset at a ping, neither of two waiters gets the free "
        "lock in 25 s. The fix needs both changes there too.",
        tracker="We found no report. [#45](https://github.com/micro-fan/aiozk/issues/45) describes a missed "
        "event after a reconnect, but for a watch on children.",
    ),
    Find(
        name="aiozk-double-create",
        title="A client waits for its own znode",
        requirements=("aiozk==0.32.0",),
        server="zookeeper",
        faulty_line="aiozk/session.py:229 in send",
        ends_at="aiozk/recipes/sequential.py:128",
        cases=60,
        description="The session repeats any request whose connection was lost, even a sequential create "
        "that the server has executed. The client then queues behind its first znode, and so does everybody "
        "else.",
        fix="After the create in `create_unique_znode`, delete any other znode with the same label and GUID.",
        confirmation="On ZooKeeper 3.8.0, after the same fault, neither of two waiters gets the free lock "
        "in 25 s.",
        tracker="We found no report. [#43](https://github.com/micro-fan/aiozk/pull/43) fixed the same "
        "deadlock for a create that raises an exception, which a repeated one does not.",
    ),
    Find(
        name="kazoo-cleanup",
        title="A waiter that has timed out blocks the lock",
        requirements=("kazoo==2.11.0",),
        server="zookeeper",
        faulty_line="kazoo/recipe/lock.py:326 in _best_effort_cleanup",
        ends_at="kazoo/recipe/lock.py:259",
        cases=60,
        description="After a timeout, the lock tries once to delete its znode, and ignores a lost "
        "connection. If the session survives and the lock object is not used again, that znode blocks "
        "everybody.",
        fix="Retry the search for the znode and its deletion.",
        confirmation="On ZooKeeper 3.8.0, after the same fault, another client does not get the free lock "
        "in 25 s.",
        tracker="It was reported in 2023, and [#760](https://github.com/python-zk/kazoo/pull/760) proposes "
        "to retry. We wrote the service after reading the library's source.",
        report="[#732](https://github.com/python-zk/kazoo/issues/732)",
    ),
    Find(
        name="redis-lock-renewer",
        title="A lock object that has lost its lease never works again",
        requirements=("python-redis-lock==4.0.1", "redis==8.2.1"),
        server="redis",
        faulty_line="redis_lock/__init__.py:318 in _stop_lock_renewer",
        ends_at="redis_lock/__init__.py:237",
        cases=100,
        description="With `auto_renewal`, the renewing thread dies when the lease has expired, and a dead "
        "thread is never forgotten. Each later `acquire` of that object that gets the key raises "
        "`AlreadyStarted`, and leaves the key to block the others until it expires.",
        fix="Forget the thread even if it has ended.",
        confirmation="On Redis 7.4, after a `CLIENT PAUSE` that outlasts the lease, three of three attempts "
        "fail in this way.",
        tracker="We found no report. [#85](https://github.com/ionelmc/python-redis-lock/issues/85) is about "
        "losing the lease, with a new object each time. We wrote the service after reading the library's "
        "source.",
    ),
    Find(
        name="redis-lock-py-timeout",
        title="After a slow attempt, acquire raises ValueError",
        requirements=("redis-lock-py==1.3.0", "redis==8.2.1"),
        server="redis",
        faulty_line="redis_lock/lock.py:67 in acquire",
        ends_at="redis/_parsers/socket.py:95",
        cases=150,
        description="If an attempt fails after `blocking_timeout` has passed, the time that is left is "
        "negative. `acquire` passes it to the socket as a timeout, and raises instead of returning False.",
        fix="Use a timeout of zero if no time is left.",
        confirmation="On Redis 7.4, a waiter raises the ValueError after a `CLIENT PAUSE` that outlasts its "
        "`blocking_timeout`.",
        tracker="We found no report. [#4](https://github.com/miintto/redis-lock-py/pull/4) added this "
        "timeout.",
    ),
    Find(
        name="sherlock-raise-false",
        title="A renewal that meets a conflict raises TypeError",
        requirements=("sherlock==0.4.1", "kubernetes==37.0.3"),
        server="kubernetes",
        faulty_line="sherlock/lock.py:1057 in _renew",
        ends_at="sherlock/lock.py:1057",
        cases=30,
        description="When the API server answers a renewal with a conflict, `KubernetesLock` raises False, "
        "which is not an exception. A lost reply is enough, because urllib3 repeats the PUT.",
        fix="Return False.",
        confirmation="On kube-apiserver 1.34, `renew` raises the TypeError if another contender takes the "
        "expired Lease between its GET and its PUT.",
        tracker="We found no report.",
    ),
    Find(
        name="tooz-postgres-release",
        title="After a failed release, a lock object waits for ever",
        requirements=("tooz==9.2.0", "psycopg2-binary==2.9.13"),
        server="postgres",
        faulty_line="tooz/drivers/pgsql.py:178 in release",
        ends_at="tooz/drivers/pgsql.py:163",
        cases=30,
        description="If the connection is lost, `release` raises before it clears `acquired`. The server "
        "has freed the lock, but the next `acquire` of that object waits for the flag. tooz has deprecated "
        "this driver.",
        fix="Clear the flag and close the connection even if the statement fails.",
        confirmation="On PostgreSQL 15, after the same fault, the object does not get the free lock in "
        "10 s, and a new one gets it at once.",
        tracker="We could not search its tracker, which is on Launchpad. Its Git history has no fix.",
        report="unknown; we could not search its tracker",
    ),
)
