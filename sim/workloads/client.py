"""Clients of a leader: they send commands, and look for the leader themselves.

The clients of our own workloads are open-loop: commands arrive whether or not earlier ones are answered. A
client that waits during an outage would hide it ("coordinated omission").
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from protocols.api import MS, Handler, Host, NodeId, Refused, Reply, Request, Storage, parameter
from sim.engine.kernel import Event, Steps
from sim.errors import UserError
from sim.rng.distributions import Constant, Exponential
from sim.rng.sampling import Draws, Sampler
from sim.trace.records import Operation
from sim.workloads.application import TimerQueue
from sim.workloads.registry import ExtraNode, WorkloadSpec, keeps_log

if TYPE_CHECKING:
    from sim.engine.world import World
    from sim.rng.streams import Stream

SERIALS = 1_000_000_000  # so many numbers for its commands has each incarnation of a client


@dataclass(frozen=True, slots=True)
class ClientParameters:
    """What clients do; parameters of workloads that have clients begin with these."""

    rate: int = parameter(10 * MS, "rate", "commands per second, of all clients together", 1)
    clients: int = parameter(2, "count", "number of clients", 1)
    attempt_timeout: int = parameter(300 * MS, "duration", "a request unanswered for so long is retried", 1)
    deadline: int = parameter(1000 * MS, "duration", "a command is given up after so long", 1)
    retry_interval: int = parameter(50 * MS, "duration", "pause after an answer that names no leader", 0)
    arrival: str = parameter("poisson", "text", "gaps between commands: poisson or steady")
    loyal: bool = parameter(False, "flag", "each client asks one server only, as Jepsen's do")


def check_clients(parameters: ClientParameters) -> Iterable[str]:
    """Return the rules that the parameters break."""
    if parameters.arrival not in ("poisson", "steady"):
        yield f"arrival is 'poisson' or 'steady', not {parameters.arrival!r}"
    if parameters.attempt_timeout > parameters.deadline:
        yield "attempt_timeout is longer than deadline"


def client_names(parameters: ClientParameters) -> tuple[str, ...]:
    """Return the names of the clients."""
    return tuple(f"c{number}" for number in range(1, parameters.clients + 1))


Draw = Callable[["Stream", int], tuple[Any, ...]]
"""Returns the next command of a client, given its stream of choices and the serial of the command."""
Told = Callable[[NodeId, int], None]


def clients(
    world: World,
    parameters: ClientParameters,
    draw: Draw,
    told: Told | None = None,
) -> dict[str, ExtraNode]:
    """Return the clients; `told` is called with each command that a client was told is done."""
    return {
        name: ExtraNode(lambda host, image: OpenLoopClient(host, world, parameters, draw, told))
        for name in client_names(parameters)
    }


class _Command:
    """A command on its way: what became of it so far."""

    __slots__ = (
        "after", "attempts", "command", "doubtful", "invoked_at", "serial", "slot", "target", "waiting",
    )  # fmt: skip

    def __init__(
        self, serial: int, command: tuple[Any, ...], invoked_at: int, after: int, slot: list[int]
    ) -> None:
        self.serial = serial
        self.command = command
        self.invoked_at = invoked_at  # true time
        self.after = after  # the newest term from which any client had an answer by then
        self.slot = slot
        self.attempts = 0
        self.doubtful = False  # an attempt may have taken effect
        self.target = ""
        self.waiting = False  # for the retry interval


class Caller:
    """Sends commands to the server that it takes for the leader, and retries at others."""

    def __init__(
        self, host: Host, world: World, parameters: ClientParameters, told: Told | None = None
    ) -> None:
        self._host = host
        self._told = told
        self._world = world
        self._kernel = world.kernel
        self._parameters = parameters
        self._servers = world.contenders
        self._target = self._servers[world.group.clients.index(host.id) % len(self._servers)]
        self._duplicates = world.may_duplicate(host.id)
        self._open: dict[int, _Command] = {}  # by serial, the oldest first
        # A client that starts again must not reuse numbers: its new commands would pass for old ones.
        self._serial = world.nodes[host.id].incarnation * SERIALS
        self._timeouts = TimerQueue(host, "attempt timeout", self._on_timeout, self._is_unanswered)
        self._retries = TimerQueue(host, "retry", self._on_retry)
        self.handlers: Mapping[type, Handler] = {Reply: self.on_reply, Refused: self.on_refused}
        # Of each incarnation: a crash of the client leaves commands open as well.
        world.finalizers.append(self._record_what_is_open)

    def submit(self, command: tuple[Any, ...]) -> int:
        """Begin a command, and return its serial number."""
        self._serial += 1
        now: int = self._kernel._now
        world = self._world
        begun = _Command(
            self._serial, command, now, world.leader_events.newest_answer, world.tally.invoked(now)
        )
        self._open[self._serial] = begun
        self._attempt(begun)
        return self._serial

    def _attempt(self, command: _Command) -> None:
        command.attempts += 1
        command.waiting = False
        command.target = self._target
        self._timeouts.add(self._parameters.attempt_timeout, (command, command.attempts))
        host = self._host
        host.send(self._target, Request(host.id, command.serial, next(iter(self._open)), command.command))

    def on_reply(self, source: NodeId, reply: Reply) -> None:
        """Take an answer: done, or try elsewhere."""
        command = self._open.get(reply.serial)
        if command is None:
            return
        if reply.outcome == "ok":
            world = self._world
            if source != self._target:
                self._turn_to(source)
            world.leader_events.answered(self._host.id, source, reply.term)
            if not world.group.resources:  # of a log, and not of a store outside
                for listener in world.trace.listeners["answered_client"]:
                    listener(source, reply.term, command.after)
            if self._told is not None:
                self._told(self._host.id, command.serial)
            self._complete(command, "ok", reply.value, source, reply.term)
            return
        # With duplicated messages another copy of this request may have been taken, and this one refused.
        command.doubtful |= reply.outcome == "unknown" or self._duplicates
        if source != command.target or command.waiting:
            return
        if reply.leader is not None and reply.leader != source and self._turn_to(reply.leader):
            self._attempt(command)
        else:
            self._wait(command, source)

    def on_refused(self, source: NodeId, refused: Refused) -> None:
        """Nobody listens there: try the next server.

        This says of one attempt that it had no effect, but not of which: others may have arrived
        before the process died.
        """
        for command in [c for c in self._open.values() if c.target == source and not c.waiting]:
            command.doubtful = True
            self._wait(command, source)

    def _wait(self, command: _Command, failed: NodeId) -> None:
        """Try the next server after the retry interval."""
        self._turn_from(failed)
        command.waiting = True
        self._retries.add(self._parameters.retry_interval, command)

    def _turn_from(self, failed: NodeId) -> None:
        if self._target == failed:
            self._turn_to(self._servers[(self._servers.index(failed) + 1) % len(self._servers)])

    def _turn_to(self, server: NodeId) -> bool:
        """Ask that server from now on, and return whether this client does."""
        if not self._parameters.loyal:
            self._target = server
        return self._target == server

    def _on_retry(self, command: _Command) -> None:
        if command.serial in self._open and command.waiting:
            self._attempt_or_give_up(command)

    def _is_unanswered(self, attempt: tuple[_Command, int]) -> bool:
        command, number = attempt
        return command.attempts == number and command.serial in self._open and not command.waiting

    def _on_timeout(self, attempt: tuple[_Command, int]) -> None:
        command, _ = attempt
        command.doubtful = True
        self._turn_from(command.target)
        self._attempt_or_give_up(command)

    def _attempt_or_give_up(self, command: _Command) -> None:
        if self._world.now - command.invoked_at >= self._parameters.deadline:
            self._give_up(command)
        else:
            self._attempt(command)

    def _give_up(self, command: _Command) -> None:
        # A read that was not answered has no effect: it failed for certain.
        certain = not command.doubtful or command.command[0] == "get"
        self._complete(command, "fail" if certain else "info", None, "", -1)

    def _complete(self, command: _Command, outcome: Any, value: Any, node: str, term: int) -> None:
        del self._open[command.serial]
        world = self._world
        now: int = self._kernel._now
        world.tally.completed(command.slot, now, outcome)
        world.tally.attempts += command.attempts
        if world.trace.details is not None:
            self._record(command, now, outcome, value, node, term)

    def _record_what_is_open(self) -> None:
        """Record, at the end of the run, what was never completed: it may have taken effect, or not."""
        for command in self._open.values():
            self._record(command, -1, "info", None, "", -1)

    def _record(
        self, command: _Command, completed_at: int, outcome: Any, value: Any, node: str, term: int
    ) -> None:
        done = Operation(
            command.invoked_at, completed_at, self._host.id, command.serial, command.command,
            outcome, value, command.attempts, node, term,
        )  # fmt: skip
        self._world.trace.detail(done)


class OpenLoopClient(Caller):
    """Begins a command at each arrival, whether or not earlier ones were answered."""

    def __init__(
        self,
        host: Host,
        world: World,
        parameters: ClientParameters,
        draw: Draw,
        told: Told | None,
    ) -> None:
        super().__init__(host, world, parameters, told)
        self._draw = draw
        mean = parameters.rate * parameters.clients
        gaps = Constant(mean) if parameters.arrival == "steady" else Exponential(mean)
        self._gaps = Draws(Sampler(gaps, world.seed.key(f"{host.id} arrivals")))
        self._choices = world.seed.stream(f"{host.id} commands")
        self._next = host.timer("next command", self._invoke)

    def start(self) -> None:
        """Schedule the first command."""
        self._next.set(self._gaps.draw())

    def _invoke(self) -> None:
        self._next.set(self._gaps.draw())
        self.submit(self._draw(self._choices, self._serial + 1))


# Clients of a user's own -------------------------------------------------------------------------


class Client(Caller):
    """One client of a custom workload. `workload` passes it to your generator function.

    The client finds the leader and retries commands by itself.

    Attributes:
        random: The client's own random stream. Draw from it to keep runs reproducible.
    """

    def __init__(self, host: Host, world: World, does: Does, parameters: Any) -> None:
        super().__init__(host, world, ClientParameters())
        self.random = host.random
        self._process = does(self, parameters)
        self._answers: dict[int, Event] = {}  # for each command that is open
        self._alarm = host.timer("sleep", self._wake)
        self._awake: Event

    def start(self) -> None:
        """Start the client's SimPy process. The simulator calls this, on a new client after each crash."""
        process = self._kernel.task(self._process)
        self._world.finalizers.append(process.cancel)  # else it would clean up whenever Python collects it

    def sleep(self, length_ns: int) -> Event:
        """Wait on the client's own clock. Only one sleep can be pending at a time.

        Args:
            length_ns: The duration in nanoseconds.

        Returns:
            An event to yield.
        """
        self._awake = self._kernel.event()
        self._alarm.set(length_ns)
        return self._awake

    def _wake(self) -> None:
        self._awake.succeed()

    def execute(self, *command: Any) -> Event:
        """Send a command to the leader, and retry until it is executed or one second has passed.

        Args:
            *command: `"put", key, value`, or `"get", key`, or `"cas", key, old, new`.

        Returns:
            An event to yield. Its value is the pair (outcome, result). As in Jepsen, the outcome is "ok",
            "fail" (certainly not executed) or "info" (unknown).
        """
        self._answers[self.submit(command)] = answer = self._kernel.event()
        return answer

    def _complete(self, command: Any, outcome: Any, value: Any, node: str, term: int) -> None:
        super()._complete(command, outcome, value, node, term)
        self._answers.pop(command.serial).succeed((outcome, value))


Does = Callable[[Client, Any], Steps]


def workload(does: Does, parameters: type) -> WorkloadSpec:
    """Build a workload in which each client runs a generator function as a SimPy process.

    A scenario refers to the result as `workload: {name: "module:SPEC"}`. The protocol must keep a replicated
    log, as Raft does.

    Args:
        does: A generator function of a `Client` and the parameters. Its name and the first line of its
            docstring become the workload's name and summary.
        parameters: A frozen dataclass of `parameter` fields, which become the keys of the `workload:` block.
            Its field `clients` sets the number of clients; without it there is one.

    Returns:
        The spec of the workload.

    Example:
        >>> from dataclasses import dataclass
        >>> from leadersim.protocol import MS, parameter, workload
        >>> @dataclass(frozen=True)
        ... class Parameters:
        ...     interval: int = parameter(100 * MS, "duration", "The time between writes.")
        >>> def writer(client, parameters):
        ...     while True:
        ...         outcome, _ = yield client.execute("put", "key", 1)
        ...         yield client.sleep(parameters.interval)
        >>> workload(writer, Parameters).name
        'writer'
    """

    def attach(values: Any, world: World) -> dict[str, ExtraNode]:
        name = world.protocol.name
        if not keeps_log(world.protocol):
            raise UserError(f"{does.__name__}: the nodes of {name} keep no log for clients to write to")

        def client(host: Host, image: Storage) -> Client:
            return Client(host, world, does, values)

        return {name: ExtraNode(client) for name in world.group.clients}

    return WorkloadSpec(
        name=does.__name__,
        summary=(does.__doc__ or "").partition("\n")[0],
        parameters=parameters,
        clients=lambda values: tuple(f"c{number}" for number in range(1, getattr(values, "clients", 1) + 1)),
        resources=lambda values, protocol: (),
        attach=attach,
    )
