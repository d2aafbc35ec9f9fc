"""Checks one find with whichever release of its library can be imported."""

import importlib
import logging
import os
import sys

import leadersim
from leadersim._fuzz.service_results import Cause
from validation.bugs.found.catalogue import FINDS, Consequence, Find
from validation.bugs.found.real.servers import started


def ends_like(cause: Cause, find: Find) -> bool:
    """Return whether a failure waits or raises at the line of a find, or has its outcome."""
    if isinstance(find.ends_at, Consequence):
        return cause.property in find.ends_at.value
    return any(place.startswith(f"{find.ends_at} in ") for place in cause.places)


def in_simulation(find: Find, seeds: int) -> bool:
    """Return whether the scenario shows the bug, and each search finds it without that scenario."""
    os.environ["LEADERSIM_COUNTEREXAMPLES"] = ""  # no search may profit from an earlier one
    replayed = leadersim.fuzz(find.protocol, start_with=find.path, cases=1)
    expected = [failure.cause for failure in replayed.failures if ends_like(failure.cause, find)]
    if isinstance(find.ends_at, Consequence):
        how = f"by violating {' or '.join(find.ends_at.value)}"
    else:
        how = f"at {find.ends_at}"
    if not expected:
        print(f"  the scenario does not fail {how}: {leadersim.run(find.path).verdict.status}")
        return False
    print(f"  the scenario fails {how}")
    if not find.cases:
        return True
    # A request tells the bugs of a lock apart, but a write can be lost under faults at any request or none.
    is_any_request = find.ends_at is Consequence.LOST_WRITE
    found = 0
    for seed in range(seeds):
        causes = [each.cause for each in leadersim.fuzz(find.protocol, cases=find.cases, seed=seed).failures]
        commands = {cause.command for cause in causes if ends_like(cause, find)}
        found += bool(commands) if is_any_request else expected[0].command in commands
    print(f"  {found} of {seeds} searches find it within {find.cases} test cases")
    return found == seeds


def without_simulation(find: Find) -> bool:
    """Return whether the script shows the bug."""
    logging.disable()  # the libraries log each lost connection with a traceback
    script = importlib.import_module(find.script)
    if find.server is None:
        return bool(script.shows_bug())
    with started(find.server) as port:
        return bool(script.shows_bug(port))


if __name__ == "__main__":
    name, how = sys.argv[1:]
    find = next(each for each in FINDS if each.name == name)
    shown = without_simulation(find) if how == "real" else in_simulation(find, seeds=int(how))
    # An exception skips this line, so that a broken script cannot be mistaken for a cure.
    print("  reproduced" if shown else "  NOT REPRODUCED")
    sys.exit(not shown)
