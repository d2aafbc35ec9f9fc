"""The event loop with its virtual time, the recorder of events, and the limits of a run."""
