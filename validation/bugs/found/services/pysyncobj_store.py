"""A cluster of PySyncObj nodes that report their writes. `SPEC` is the wrapper of the documentation."""

from pysyncobj import SyncObj, SyncObjConf, replicated

from leadersim import applied, leading, node, proposals, service


class Store(SyncObj):  # type: ignore[misc]
    def __init__(self, *arguments: object) -> None:
        super().__init__(*arguments)
        self.count = 0

    @replicated  # type: ignore[untyped-decorator]
    def write(self, value: str) -> None:
        self.count += 1
        applied(self.count, value)


def run(nodes: int, settings: SyncObjConf) -> None:
    others = [f"n{n}:4321" for n in range(1, nodes + 1) if f"n{n}" != node()]
    store = Store(f"{node()}:4321", others, settings)
    leading(store._isLeader, token=store._getTerm)
    for value in proposals():
        store.write(value)


def main(nodes: int = 3) -> None:
    run(
        nodes,
        SyncObjConf(journalFile="journal", fullDumpFile="dump", useFork=False, logCompactionMinEntries=20),
    )


def without_snapshots(nodes: int = 3) -> None:
    run(nodes, SyncObjConf(journalFile="journal"))


SPEC = service(main, storage="unsynced", lease=2)
WITHOUT_SNAPSHOTS = service(without_snapshots, storage="unsynced", lease=2)
