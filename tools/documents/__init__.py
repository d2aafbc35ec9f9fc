"""Writes the parts of docs/ that follow from the code: the reference, and the diagrams of runs."""
