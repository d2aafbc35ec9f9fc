"""Lease protocols: leadership expires unless it is renewed (Gray and Cheriton, "Leases", SOSP 1989).

Each module implements one protocol, and `base` holds the shared code. README.md maps each rule to its source,
function and test.
"""
