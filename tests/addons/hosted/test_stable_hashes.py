"""The hashes that replace memory addresses leave all other hashes alone."""

import time
from logging import Filter as Mixin  # any plain class that exists before the program starts

import pytest

from leadersim import leading, service
from tests.addons.hosted.servers.support import run_with_store


class Name(Mixin, str):
    """SQLAlchemy's names of columns are built like this."""


class Unique(str):
    __hash__ = Mixin.__hash__


def main() -> None:
    leading(lambda: "a" in {Name("a")} and "a" not in {Unique("a")})
    time.sleep(3600)


SPEC = service(main, {})


@pytest.mark.slow
def test_a_mixin_does_not_hide_the_hash_of_a_later_base() -> None:
    assert len(run_with_store(f"{__name__}:SPEC", duration_s=1, nodes=1).leaderships) == 1
