"""`leadersim check`: a linter for the configuration of elections, with figures from simulations."""
