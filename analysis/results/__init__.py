"""What users get: `Result` and `Sweep`, and reading, gathering and combining them."""
