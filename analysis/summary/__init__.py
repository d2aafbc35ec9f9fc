"""How one run is presented: sentences, the timeline of lanes, and the notebook card."""
