"""Leases: leadership expires unless it is renewed (Gray and Cheriton, "Leases", SOSP 1989).

`lease.py` is the protocol `lease`. `base.py` and `connections.py` have what it shares with the lock server
and with the locks of products. README.md maps each rule to its source, function and test.
"""
