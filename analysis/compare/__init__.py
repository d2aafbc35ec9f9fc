"""Several configurations side by side, and how they differ."""
