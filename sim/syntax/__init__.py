"""The syntax of the values in a scenario file, from which `sim.scenario` and `sim.faults` build their blocks.

`yaml_document` parses YAML and keeps the line and column of each value. `base` has the base class of blocks,
and words their errors. The kinds of value are `quantities` (`150ms`), `times` (`14:00`), `distributions`,
`selectors` (`a follower`) and the properties of `links`. `csv_tables` (with `csv_cells`) and `histograms`
read measured values from files, as far as `trust` allows it. `vocabulary` knows what other tools call things,
and `mistakes` turns a recognised guess into a corrected line.
"""
