"""Test cases that are scenarios, with random and targeted faults."""
