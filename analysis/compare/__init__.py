"""Several configurations side by side: how they differ, how they rank, and what `tune` recommends."""
