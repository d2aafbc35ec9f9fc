"""Systems that are recognised, so that their files get a clear answer, but cannot be checked yet."""

from __future__ import annotations

import re
from collections.abc import Iterator

from leadersim.checking.readers.documents import Document
from leadersim.checking.readers.draft import Draft
from leadersim.checking.readers.processes import Process

SYSTEMS = {
    ("patroni", "Patroni"): r'[ "-]*(name: )?(patroni"?:|patroni_\w+"?[:=]|loop_wait"?:|dcs:|restapi:)'
    r"|apiVersion: (acid\.zalan\.do|postgres-operator\.crunchydata\.com|pgv2\.percona\.com)",
    ("sentinel", "Redis Sentinel"): r"\s*(sentinel (monitor|down-after)|sentinel:|min-(replicas|slaves)-"
    r"|(replicaof|slaveof) )",
}
"""The start of a line that only the files of each system have."""


def read(documents: list[Document], processes: list[Process]) -> Iterator[Draft]:
    """Yield one refusal for each system in each file."""
    for (system, program), pattern in SYSTEMS.items():
        start = re.compile(pattern, re.IGNORECASE)
        for document in documents:
            if any(map(start.match, document.lines)):
                draft = Draft(system, "", document.location, program, cluster=document.location.file)
                yield draft.refuse("unsupported", f"{program} is not supported yet")
