"""Peers that apply a scripted sequence of writes, without any consensus."""

from __future__ import annotations

import os
import time

from leadersim import applied, leading, node, proposals, servers, service


def main(script: str = "agree") -> None:
    leading(lambda: node() == "n1", token=lambda: os.getpid())
    if script == "propose":  # a follower's values would differ from those of n1
        for index, value in enumerate(proposals(), 1):
            applied(index, value)
    is_restarted = os.getpid() > 2000
    scripts: dict[str, list[tuple[int, object]]] = {
        "agree": [(1, "a"), (2, "b")],
        "snapshots": [(3, "c"), (1, "a"), (7, "g"), (7, "g")],
        "differ": [(1, "a"), (2, node())],
        "forget": [(1, "new" if is_restarted else "old")],
        "long": [(1, "new")] if is_restarted else [(index, "old") for index in range(1, 2500)],
        "silent": [],
        "object": [(1, object())],
        "count": [(1, 1), (2, 2)],
        "swapped": [(3_000_000_000, 1)],
        "zero": [(0, "a")],
    }
    for index, command in scripts[script]:
        applied(index, command)  # type: ignore[arg-type]
        time.sleep(0.0002)  # so that the copies advance together
    time.sleep(100)


def print_proposals(padding: int = 10_000) -> None:
    """Lead for the first 10 s, and print each value that n1 is given."""
    started = time.monotonic()
    leading(lambda: node() == "n1", until=lambda: started + 10, token=lambda: os.getpid())
    for value in proposals(padding):
        print(round(time.monotonic() - started, 3), len(value) - len(value.rstrip(".")), value.rstrip("."))


PRINTS = service(print_proposals)
SPEC = service(main)
IN_MEMORY = service(main, storage="none")
WITH_SERVER = service(main, {"etcd": servers.etcd})
