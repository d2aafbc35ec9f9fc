"""What the Raft libraries do differently from the paper: one module of parts for each library."""
