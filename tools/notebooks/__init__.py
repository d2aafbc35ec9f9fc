"""Executes the notebooks, whose outputs are committed: `make -C tools notebooks`."""
