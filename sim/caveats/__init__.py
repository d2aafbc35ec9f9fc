"""Finds what a run could not show, such as a fault without effect or a known limitation of the model."""
