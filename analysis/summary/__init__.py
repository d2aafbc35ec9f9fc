"""The figures and findings of one run, of many runs, and of several configurations side by side."""
