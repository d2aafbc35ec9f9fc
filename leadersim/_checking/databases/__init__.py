"""The check of a primary with replicas: its outage (RTO) and its lost writes (RPO) under a grid of faults."""
