"""Decides whether a violation counts, from what the protocol assumes, and whether the cluster recovers."""
