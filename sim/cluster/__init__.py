"""Assembles a simulated cluster from a scenario, and runs it."""
