"""A second client enters a `with` block while the first holds the lock. There is no fault."""

from threading import Event, Thread

from etcd3gw import Etcd3Client

from validation.bugs.found.real.proxy import HOST


def shows_bug(port: int) -> bool:
    first, second = (Etcd3Client(HOST, port).lock("job", ttl=60) for _ in range(2))
    entered = Event()

    def enter() -> None:
        with second:
            entered.set()

    contender = Thread(target=enter, daemon=True)
    with first:
        contender.start()
        both = entered.wait(5)
        assert first.is_acquired()
    contender.join(5)
    assert entered.is_set()
    print(f"the second client entered its block {'while' if both else 'after'} the first held the lock")
    return both
