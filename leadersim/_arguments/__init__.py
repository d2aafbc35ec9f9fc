"""Checks and parses the arguments of the public functions."""
