"""What the commands print: tables, timelines, progress bars and run summaries."""
