"""A module that waits while it is imported, as one that connects to a server does."""

import time

time.sleep(0.1)
VALUE = "ok"
