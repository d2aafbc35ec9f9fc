"""The pictures of the README, drawn from simulations. `make pictures` renews them."""
