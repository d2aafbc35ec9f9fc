"""`leadersim check`: the failover time and the mistakes of the elections in some configuration files."""
