"""Find the faults that name a contender, and so hit the leader only by chance.

`crash: n2` costs an election in the runs in which n2 leads, and nothing in the others. A verdict on several
seeds therefore needs one in which it leads, unless the scenario or the protocol says that it does not.
"""

from collections.abc import Iterator
from math import inf

from protocols.api import Group
from sim.faults.admin import Campaign, Transfer
from sim.faults.reach import list_names
from sim.rng.distributions import get_for_node
from sim.rng.sampling import quantiles
from sim.scenario import Scenario


def find_named_contenders(scenario: Scenario, group: Group) -> Iterator[tuple[int, tuple[str, ...]]]:
    """Yield the index of each fault that names contenders which may lead, with those contenders."""
    named = [list_names(fault, group) for fault in scenario.faults]
    possible = _list_possible_leaders(scenario, group) if any(named) else []
    chosen_ns = inf  # from when on the scenario has chosen its leader, as with `campaign: n1`
    for fault, names in zip(scenario.faults, named, strict=True):
        if names and isinstance(fault, Campaign | Transfer):
            chosen_ns = min(chosen_ns, fault.first_time[1])
    for index, fault in enumerate(scenario.faults):
        contenders = tuple(node for node in possible if node in named[index])
        if contenders and fault.first_time[1] < chosen_ns:
            yield index, contenders


def _list_possible_leaders(scenario: Scenario, group: Group) -> list[str]:
    """Return the contenders among which chance picks the first leader, or none if that is decided.

    Whoever leads first, any of them may lead by the time of an incident that has `occurs`.
    """
    protocol = scenario.protocol.spec
    parameters = scenario.protocol.parameters
    has_stated_logs = scenario.initial is not None and not scenario.initial.shuffle
    has_ranks = protocol.ranks_nodes or bool(getattr(parameters, "priorities", None))
    if has_ranks or ((has_stated_logs or protocol.replication) and not scenario.occurs):
        return []

    contenders = group.contenders
    if not group.has_lock_service:  # the voters come first, and then the learners
        voters = getattr(parameters, "voters", 0) or len(contenders) - getattr(parameters, "learners", 0)
        contenders = contenders[:voters]
    starts_ns = {node: quantiles(get_for_node(scenario.nodes.start, node), [0])[0] for node in contenders}
    earliest_ns = min(starts_ns.values())
    never_elected = protocol.quorum_rules(parameters).never_elected
    first = [node for node in contenders if starts_ns[node] == earliest_ns or scenario.occurs]
    return [node for node in first if node not in never_elected]
