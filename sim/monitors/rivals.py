"""While several contenders consider themselves leader, records whether each would pass its own check.

`analysis.measures.split_brain` counts only those that would.
"""

from sim.nodes.node import Node
from sim.world import World


def watch_rivals(world: World) -> None:
    """Have each leader watched for as long as it has a rival; see `Node.watch_leadership`."""
    leaders: dict[str, Node] = {}

    def on_leading(name: str) -> None:
        leaders[name] = world.nodes[name]
        for leader in leaders.values():
            leader.watch_leadership(has_rival=len(leaders) > 1)
            if leader.name != name:  # the new one is in the middle of a step
                leader.check_leadership()

    def on_followed(name: str, reason: str) -> None:
        leaders.pop(name, None)
        world.nodes[name].watch_leadership(has_rival=False)
        for leader in leaders.values():
            leader.watch_leadership(has_rival=len(leaders) > 1)

    world.trace.listen("leading", on_leading)
    world.trace.listen("followed", on_followed)
