"""Small hand-made results, for trying out tables and plots without running a simulation.

Example:
    >>> import leadersim
    >>> from leadersim.examples import three_elections
    >>> len(leadersim.elections(three_elections()))
    3
"""

from __future__ import annotations

from analysis.examples import nothing_happened, split_brain, three_elections

__all__ = ["nothing_happened", "split_brain", "three_elections"]
