"""The simulator. `sim.run` turns a scenario and a seed into the records of one run."""
