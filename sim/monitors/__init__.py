"""Watches a run, and records who leads and who has a quorum. Nothing here decides a verdict."""
