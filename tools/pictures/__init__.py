"""The pictures of the README and the documentation, drawn from real runs by `make -C tools pictures`."""
