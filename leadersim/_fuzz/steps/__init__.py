"""Test cases that are lists of steps, in which the fuzzer chooses the order of all events."""
