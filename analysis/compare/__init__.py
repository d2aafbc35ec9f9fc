"""Several configurations side by side: how they differ, and how they rank."""
