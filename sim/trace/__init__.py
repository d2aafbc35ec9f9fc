"""The output of a run: records, client statistics and trace files. Nothing here needs the engine."""
