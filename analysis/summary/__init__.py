"""The figures and findings of one run, and of the runs of one configuration."""
