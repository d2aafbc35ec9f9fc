"""`leadersim check`: a verdict on an existing configuration."""
