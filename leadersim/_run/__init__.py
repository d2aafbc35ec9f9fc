"""Runs one scenario with one seed, and shows its progress and its tracebacks."""
