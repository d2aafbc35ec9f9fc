"""Lists of steps: how one is judged (`verdict`), replayed from a file (`replay`) and drawn (`diagram`)."""
