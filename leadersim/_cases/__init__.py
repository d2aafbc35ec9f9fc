"""Test cases: scenarios as plain mappings, which `fuzz` and `explain` change and run many times.

`editing` makes changed copies of a case, `oracle` decides whether it violates a guarantee, `complexity`
says which of two is simpler, and `shrink` reduces a counterexample of the fuzzer to a simpler one.
"""
