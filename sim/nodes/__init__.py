"""A simulated machine: its process, clock, disk and processor, and the supervisor that restarts it."""
