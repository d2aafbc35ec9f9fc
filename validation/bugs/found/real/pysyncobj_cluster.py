"""Three PySyncObj nodes on loopback, which a script ticks by hand, so that it can stall any of them."""

import time
from collections.abc import Callable, Sequence

from pysyncobj import SyncObj, SyncObjConf
from pysyncobj.batteries import ReplDict

from validation.servers.__main__ import HOST, free_port


class Cluster:
    """The nodes and their replicated dictionaries, by address. They keep their files in `folder`."""

    def __init__(self, folder: str, has_dump_files: bool = False) -> None:
        self._folder = folder
        self._has_dump_files = has_dump_files
        self.names = [f"{HOST}:{free_port()}" for _ in range(3)]
        self.nodes: dict[str, SyncObj] = {}
        self.stores: dict[str, ReplDict] = {}
        self.start(self.names)

    def start(self, names: Sequence[str]) -> None:
        """Start these nodes from their files."""
        for name in names:
            path = f"{self._folder}/{name}"
            dump = f"{path}.dump" if self._has_dump_files else None
            settings = SyncObjConf(journalFile=path, fullDumpFile=dump, autoTick=False)
            self.stores[name] = ReplDict()
            self.nodes[name] = SyncObj(name, self.others(name), settings, consumers=[self.stores[name]])

    def stop(self, names: Sequence[str]) -> None:
        """Close the sockets and files of these nodes."""
        for name in names:
            self.nodes[name].destroy()

    def others(self, name: str) -> list[str]:
        """Return the two other nodes."""
        return [each for each in self.names if each != name]

    def run(self, names: Sequence[str], seconds: float, until: Callable[[], object] = lambda: False) -> None:
        """Let only these nodes work."""
        end = time.monotonic() + seconds
        while time.monotonic() < end and not until():
            for name in names:
                self.nodes[name].doTick(0.005)

    def elect(self, names: Sequence[str]) -> str:
        """Run these nodes until one of them leads, and return it."""
        self.run(names, 15, lambda: any(self.nodes[name]._isLeader() for name in names))
        self.run(names, 0.5)
        return next(name for name in names if self.nodes[name]._isLeader())
