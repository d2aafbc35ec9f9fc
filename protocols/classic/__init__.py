"""Textbook algorithms: the bully and ring elections, and a lock server that grants leases.

README.md maps each rule to its source, function and test.
"""
