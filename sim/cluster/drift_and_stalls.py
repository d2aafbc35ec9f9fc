"""What happens to clocks and disks by themselves, as SimPy processes: drift that wanders, NTP, stalls."""

from __future__ import annotations

from sim.engine.clock import BILLION, Clock
from sim.engine.disk import Disk
from sim.engine.kernel import Kernel, Steps
from sim.engine.world import World
from sim.rng.sampling import Draws, Sampler
from sim.rng.streams import Stream
from sim.scenario.hardware import Ntp, RandomWalk
from sim.scenario.model import Scenario


def start_background(world: World, scenario: Scenario) -> None:
    """Begin what the scenario says about clocks, and about stalls of the members' disks."""
    env, seed, clocks, stalling = world.kernel, world.seed, scenario.clocks, scenario.disk.stalls
    drift, ntp = clocks.drift_model, clocks.ntp
    for name, node in world.nodes.items():
        if drift.random_walk is not None:
            env.task(walk(env, node.clock, seed.stream(f"{name} clock walk"), drift.random_walk))
        if drift.piecewise:
            pieces = ((piece.at_ns, piece.rate_ppb) for piece in drift.piecewise)
            env.call_each(pieces, world.reserve_keys(len(drift.piecewise)), node.clock.set_rate)
        if ntp is not None:
            errors = Draws(Sampler(ntp.error, seed.key(f"{name} ntp error")))
            correct = ntp_step if ntp.mode == "step" else ntp_slew
            env.task(correct(env, node.clock, errors, ntp))
    if stalling is not None:
        for name in dict.fromkeys((*world.contenders, *world.servers)):
            gaps = Draws(Sampler(stalling.every, seed.key(f"{name} disk stall gaps")))
            lengths = Draws(Sampler(stalling.length, seed.key(f"{name} disk stalls")))
            env.task(stalls(env, world.nodes[name].disk, gaps, lengths))


def walk(env: Kernel, clock: Clock, stream: Stream, drift: RandomWalk) -> Steps:
    """Move a clock's rate error up or down by one step now and then, within a limit."""
    while True:
        yield env.timeout(drift.every_ns)
        rate_ppb = clock.own_ppb + (drift.step_ppb if stream.chance(0.5) else -drift.step_ppb)
        clock.set_rate(max(-drift.limit_ppb, min(drift.limit_ppb, rate_ppb)))


def ntp_step(env: Kernel, clock: Clock, errors: Draws, ntp: Ntp) -> Steps:
    """Measure a wall clock's error now and then, and step it away; `errors` are those of measuring."""
    while True:
        yield env.timeout(ntp.every_ns)
        clock.step(-(clock.error_ns() + errors.draw()))


def ntp_slew(env: Kernel, clock: Clock, errors: Draws, ntp: Ntp) -> Steps:
    """Do the same by slewing: both clocks run faster or slower until the error is gone, as on Linux."""
    slew_ppb, poll = ntp.slew_rate_ppb, env.timeout(ntp.every_ns)
    while True:
        yield poll
        measured = clock.error_ns() + errors.draw()
        clock.slew(-slew_ppb if measured > 0 else slew_ppb if measured < 0 else 0)
        length_ns = abs(measured) * BILLION // slew_ppb
        gone, poll = env.timeout(length_ns), env.timeout(ntp.every_ns)
        if length_ns <= ntp.every_ns:  # else the next measurement comes first
            yield gone
            clock.slew(0)


def stalls(env: Kernel, disk: Disk, gaps: Draws, lengths: Draws) -> Steps:
    """Let a disk complete nothing now and then."""
    yield env.timeout(gaps.draw())
    while True:
        disk.stall()
        yield env.timeout(lengths.draw())
        disk.release()
        yield env.timeout(max(1, gaps.draw()))  # a gap of 0 would stop time
