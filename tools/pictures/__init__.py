"""The pictures of the README, drawn from simulations. `make -C tools pictures` renews them."""
