"""The boundary to files that somebody else may have written."""
