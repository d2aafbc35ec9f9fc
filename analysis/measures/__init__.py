"""Measurements of one run. Start with `timeline`, then `election_time`, `split_brain` and `availability`."""
