"""What the commands print: messages, documents, progress bars and overviews."""
