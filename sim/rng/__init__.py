"""All randomness of a run, which is the same on every machine.

`streams` derives independent, named streams from the seed. `distributions` describes probability
distributions by their quantiles, with the help of `normal_table`, and `sampling` draws from them.
"""
