"""Runs one scenario with one seed, and builds the command that replays it."""
