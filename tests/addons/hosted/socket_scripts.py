"""The service that runs the scripts of `validation/sockets`."""

import json
import threading
import time

from leadersim import node, service
from leadersim._addons.hosted.stdlib.patches import WALL_OFFSET_NS
from protocols.api import SECOND
from sim.nodes.clock import WALL_EPOCH_NS
from validation.sockets.program import CONNECT_AT_S, Program


class Observation(Exception):
    """Carries an observation into the trace, where it survives the process and its machine."""


def report(line: str) -> None:
    def fail() -> None:
        raise Observation(line)

    thread = threading.Thread(target=fail)
    thread.start()
    thread.join()


def main(timeline: str = "") -> None:
    """Run this node's script of a timeline, which is given as JSON."""
    origin_s = (WALL_EPOCH_NS + WALL_OFFSET_NS) / SECOND
    is_restart = time.time() > origin_s + CONNECT_AT_S
    Program(origin_s).run(json.loads(timeline)[f"{node()} restarted" if is_restart else node()], report)


SPEC = service(main)
