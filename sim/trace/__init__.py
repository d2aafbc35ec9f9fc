"""What a run leaves behind: records, client statistics and trace files. Nothing here needs the engine."""
