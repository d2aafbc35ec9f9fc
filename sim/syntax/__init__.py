"""Building blocks for reading scenario files: YAML with positions, quantities, selectors and trust."""
