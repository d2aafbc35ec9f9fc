"""Measurements of one run: failovers, split brain, availability, metrics and expectations."""
