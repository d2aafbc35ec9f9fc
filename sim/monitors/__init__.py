"""Watches a run: who leads, who has a quorum, and what the protocol still guarantees."""
