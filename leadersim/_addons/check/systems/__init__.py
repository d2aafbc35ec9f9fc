"""The systems that `check` can simulate. Each translates the settings of a product into a protocol."""
