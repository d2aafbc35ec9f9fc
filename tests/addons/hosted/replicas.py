"""Peers that apply a scripted sequence of writes, without any consensus."""

from __future__ import annotations

import os
import time

from leadersim import applied, leading, node, proposals, servers, service


def main(script: str = "agree") -> None:
    leading(lambda: node() == "n1", token=lambda: os.getpid())
    if script == "propose":
        for index, value in enumerate(proposals(), 1):
            applied(index, value)
    is_restarted = os.getpid() > 2000
    scripts: dict[str, list[tuple[int, object]]] = {
        "agree": [(1, "a"), (2, "b")],
        "snapshots": [(3, "c"), (1, "a"), (7, "g"), (7, "g")],
        "differ": [(1, "a"), (2, node())],
        "forget": [(1, "new" if is_restarted else "old")],
        "object": [(1, object())],
        "zero": [(0, "a")],
    }
    for index, command in scripts[script]:
        applied(index, command)  # type: ignore[arg-type]
    time.sleep(100)


SPEC = service(main)
IN_MEMORY = service(main, storage="none")
WITH_SERVER = service(main, {"etcd": servers.etcd})
