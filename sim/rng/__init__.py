"""Seeded random streams, probability distributions, and sampling from them."""
