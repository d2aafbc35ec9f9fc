"""A user's protocol in which the highest name leads, and which does not declare that."""

from dataclasses import replace

from protocols.classic.bully import SPEC as BULLY

SPEC = replace(BULLY, name="ranked", ranks_nodes=False)
