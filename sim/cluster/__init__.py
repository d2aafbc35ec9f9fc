"""Assembles a simulated cluster from a scenario, and observes it while it runs."""
