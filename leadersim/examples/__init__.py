"""Three short protocols to learn from, and small synthetic results.

The modules `raft`, `lease` and `zookeeper` each show one way to elect a leader, and use only
`leadersim.protocol`. Run one with `--protocol leadersim.examples.raft:SPEC`, or copy it to start your own.

The functions return results for trying out tables and plots without running a simulation.

Example:
    >>> from leadersim.examples import three_elections
    >>> len(three_elections().leader_changes)
    2
"""

from analysis.examples import nothing_happened, split_brain, three_elections

__all__ = ["nothing_happened", "split_brain", "three_elections"]
