"""Background processes of the hardware: changing clock drift, NTP corrections and disk stalls."""

from sim.kernel.kernel import Kernel, Steps
from sim.nodes.clock import BILLION, Clock
from sim.nodes.disk import Disk
from sim.rng.sampling import Sampler
from sim.rng.streams import Stream
from sim.scenario.hardware import Ntp, RandomWalk
from sim.scenario.model import Scenario
from sim.trace.records import ClockChanged, ClockRead
from sim.world import World


def start_background(world: World, scenario: Scenario) -> None:
    """Start the scenario's clock processes on all nodes, and its disk stalls on protocol nodes."""
    env = world.kernel
    seed = world.seed
    clocks = scenario.clocks
    stalling = scenario.disk.stalls
    drift = clocks.drift_model
    ntp = clocks.ntp
    if clocks.drift.bound_ppb:
        _apply_worst_drift(world, clocks.drift.bound_ppb)
    for name, node in world.nodes.items():
        if drift.random_walk is not None:
            env.task(walk(env, node.clock, seed.stream(f"{name} clock walk"), drift.random_walk))
        if drift.piecewise:
            pieces = ((piece.at_ns, piece.rate_ppb) for piece in drift.piecewise)
            env.call_each(pieces, world.reserve_keys(len(drift.piecewise)), node.clock.set_rate)
        if ntp is not None:
            errors = Sampler(ntp.error, seed.key(f"{name} ntp error"))
            correct = ntp_step if ntp.mode == "step" else ntp_slew
            env.task(correct(env, node.clock, errors, ntp))
    if world.trace.level == "full":
        world.trace.listen("started", lambda name, *_: _read_clocks(world, [name]))
        world.trace.listen("led", lambda *_: _read_clocks(world, list(world.nodes)))
    if stalling is not None:
        for name in dict.fromkeys((*world.contenders, *world.servers)):
            gaps = Sampler(stalling.every, seed.key(f"{name} disk stall gaps"))
            durations = Sampler(stalling.length, seed.key(f"{name} disk stalls"))
            env.task(stalls(env, world.nodes[name].disk, gaps, durations))


def _apply_worst_drift(world: World, bound_ppb: int) -> None:
    """Slow a contender's clock while it considers itself leader, and speed up all others of the protocol.

    A leader then gives up as late, and is replaced as early, as the bound allows. That is the case for which
    `shorten_for_drift` computes its margin, and random rates would need many seeds to come near it.
    """

    def set_rate(name: str, rate_ppb: int) -> None:
        clock = world.nodes[name].clock
        clock.set_rate(rate_ppb)
        world.trace.add_observation(ClockChanged(world.now, name, 0, clock.rate_ppb / 1000))

    for name in world.roles:
        set_rate(name, bound_ppb)
    world.trace.listen("led", lambda name, term: set_rate(name, -bound_ppb))
    world.trace.listen("followed", lambda name, reason: set_rate(name, bound_ppb))


def _read_clocks(world: World, names: list[str]) -> None:
    for name in names:
        clock = world.nodes[name].clock
        if clock.worst_ppb or clock.worst_error_ns():
            world.trace.detail(ClockRead(world.now, name, clock.rate_ppb / 1000, clock.error_ns()))


def walk(env: Kernel, clock: Clock, stream: Stream, drift: RandomWalk) -> Steps:
    """Move a clock's rate error up or down by one step at each interval, within a limit."""
    while True:
        yield env.wait(drift.every_ns)
        rate_ppb = clock.own_ppb + (drift.step_ppb if stream.chance(0.5) else -drift.step_ppb)
        clock.set_rate(max(-drift.limit_ppb, min(drift.limit_ppb, rate_ppb)))


def ntp_step(env: Kernel, clock: Clock, errors: Sampler, ntp: Ntp) -> Steps:
    """Periodically measure a wall clock's error and step it away. `errors` is the measurement noise."""
    while True:
        yield env.wait(ntp.every_ns)
        clock.step(-(clock.error_ns() + errors.draw()))


def ntp_slew(env: Kernel, clock: Clock, errors: Sampler, ntp: Ntp) -> Steps:
    """Periodically measure the error and slew it away. As on Linux, this affects both clocks."""
    slew_ppb = ntp.slew_rate_ppb
    poll = env.wait(ntp.every_ns)
    while True:
        yield poll
        measured = clock.error_ns() + errors.draw()
        if measured > 0:
            clock.slew(-slew_ppb)
        elif measured < 0:
            clock.slew(slew_ppb)
        else:
            clock.slew(0)
        slew_ns = abs(measured) * BILLION // slew_ppb
        corrected = env.wait(slew_ns)
        poll = env.wait(ntp.every_ns)
        if slew_ns <= ntp.every_ns:  # else the next measurement comes first
            yield corrected
            clock.slew(0)


def stalls(env: Kernel, disk: Disk, gaps: Sampler, durations: Sampler) -> Steps:
    """Stall a disk repeatedly, with random gaps and durations."""
    yield env.wait(gaps.draw())
    while True:
        disk.stall()
        yield env.wait(durations.draw())
        disk.release()
        yield env.wait(max(1, gaps.draw()))  # a gap of 0 would stop time
