"""What a protocol assumes, taken over all its roles and properties."""

from collections.abc import Iterable, Sequence

from protocols.api import SECOND, Assumptions, ProtocolSpec
from sim.syntax.quantities import write_duration

PPB_PER_PPM = 1000


def combine(assumptions: Sequence[Assumptions]) -> Assumptions:
    """Return the lowest limit of each kind, for all roles and properties."""

    def find_lowest(limits: Iterable[int | None]) -> int | None:
        return min((limit for limit in limits if limit is not None), default=None)

    return Assumptions(
        clock_rate_ppm=find_lowest(assumed.clock_rate_ppm for assumed in assumptions),
        pause_ns=find_lowest(assumed.pause_ns for assumed in assumptions),
        stable_storage=all(assumed.stable_storage for assumed in assumptions),
        clock_error_ns=find_lowest(assumed.clock_error_ns for assumed in assumptions),
        delay_ns=find_lowest(assumed.delay_ns for assumed in assumptions),
        down_at_once=find_lowest(assumed.down_at_once for assumed in assumptions),
    )


def strictest_assumptions(spec: ProtocolSpec, parameters: object) -> Assumptions:
    """Return the fault model within which all guarantees of a protocol hold."""
    unguaranteed = spec.find_unguaranteed(parameters)
    stated = spec.assumptions_for(parameters)
    return combine(
        [assumed for assumed in stated if not assumed.properties or set(assumed.properties) - unguaranteed]
    )


def find_common_assumptions(spec: ProtocolSpec, parameters: object) -> Assumptions:
    """Return the fault model beyond which a protocol guarantees nothing."""
    return combine([assumed for assumed in spec.assumptions_for(parameters) if not assumed.properties])


def ratio(ppb: int) -> str:
    """Format a clock rate error.

    >>> ratio(250_000_000), ratio(100_000), ratio(1)
    ('25%', '100ppm', '0.001ppm')
    """
    return f"{ppb / 1e7:g}%" if ppb >= 1_000_000 else f"{ppb / 1000:g}ppm"


def write_rounded_duration(duration_ns: int) -> str:
    """Format a duration with four significant digits."""
    resolution_ns = 10 ** max(0, len(str(duration_ns)) - 4)
    return write_duration(duration_ns, "s" if duration_ns >= SECOND else "ms", resolution_ns)
