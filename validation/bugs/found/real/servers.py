"""Starts real servers on loopback. `validation.servers` names the programs that must be on PATH."""

import os
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from validation.servers.__main__ import HOST, etcd, free_port, kubernetes, postgres, redis, running

DEBIAN_JAR = "/usr/share/java/zookeeper.jar"


def zookeeper(folder: Path, stack: ExitStack) -> tuple[str, int]:
    """Start the ZooKeeper in CLASSPATH, or else that of Debian's libzookeeper-java."""
    if "CLASSPATH" not in os.environ and not Path(DEBIAN_JAR).exists():
        sys.exit("ZooKeeper is not installed: apt install libzookeeper-java, or set CLASSPATH")
    port, configuration = free_port(), folder / "zoo.cfg"
    configuration.write_text(f"dataDir={folder}\nclientPortAddress={HOST}\nclientPort={port}\n")
    arguments = f"""-cp {os.environ.get("CLASSPATH", DEBIAN_JAR)} -Dzookeeper.admin.enableServer=false
        org.apache.zookeeper.server.ZooKeeperServerMain {configuration}"""
    return stack.enter_context(running("java", arguments, port))


SERVERS = {start.__name__: start for start in (etcd, kubernetes, postgres, redis, zookeeper)}


@contextmanager
def started(name: str) -> Iterator[int]:
    """Start an empty server, and yield its port."""
    with TemporaryDirectory() as folder, ExitStack() as stack:
        _, port = SERVERS[name](Path(folder), stack)
        time.sleep(15 if name == "kubernetes" else 3)  # they listen before they are ready
        yield port
