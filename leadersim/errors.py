"""The exceptions that leadersim raises.

They derive from each other as follows:

    LeadersimError
    +-- UserError          invalid input; the `leadersim` program exits with code 2
    |   +-- ScenarioError  an invalid scenario, with one `Problem` for each mistake
    |   +-- NotSimulated   your service did something that cannot be simulated
    |   +-- AdapterError   the adapter program of a `leadersim.library` gives no valid answer
    |   +-- TraceError     a trace file that cannot be read
    +-- BusyLoop           a protocol keeps acting without letting simulated time advance
    +-- AdapterCrashed     the adapter program of a `leadersim.library` exited unexpectedly
    +-- SimulatorError     a bug in leadersim
    +-- SweepLost          the worker processes of a sweep died or cannot be reached
    UnknownProtocol        a KeyError: no protocol has the requested name

A violated invariant is not an exception. It is reported in the verdict of the result.

Example:
    >>> import leadersim
    >>> from leadersim.errors import UserError
    >>> try:
    ...     leadersim.run("leader-crash", overrides={"duration": "soon"})
    ... except UserError as error:
    ...     print(type(error))
    <class 'leadersim.errors.ScenarioError'>
"""

from protocols.registry import UnknownProtocol
from sim.errors import (
    AdapterCrashed,
    AdapterError,
    BusyLoop,
    LeadersimError,
    NotSimulated,
    Problem,
    ScenarioError,
    SimulatorError,
    SweepLost,
    TraceError,
    UserError,
)

__all__ = [
    "AdapterCrashed",
    "AdapterError",
    "BusyLoop",
    "LeadersimError",
    "NotSimulated",
    "Problem",
    "ScenarioError",
    "SimulatorError",
    "SweepLost",
    "TraceError",
    "UnknownProtocol",
    "UserError",
]


# Tracebacks and pickles then use the name that users can import, in a checkout and in a wheel alike.
for _name in __all__:
    if issubclass(globals()[_name], Exception):
        globals()[_name].__module__ = __name__
