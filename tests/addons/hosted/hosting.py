"""The service that runs one of `programs.PROGRAMS`."""

import time

from leadersim import leading, service
from tests.addons.hosted.programs import PROGRAMS


def main(program: str = "") -> None:
    """Run a program as a leader, because the end of a leadership records the exit status."""
    leading(lambda: True)
    time.sleep(0.001)
    PROGRAMS[program]()


SPEC = service(main)
