"""The parts of the standard library that are replaced for a hosted program. `patches` installs them."""
