"""Leader election protocols, written against the interface in `protocols.api`."""
