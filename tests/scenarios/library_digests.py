"""Prints the digest of each nth scenario, as JSON: run in processes of its own by test_library.py."""

import json
import sys

from leadersim import run
from tests.support.scenarios import all_scenarios


def digests(nth: int) -> dict[str, str]:
    """Return the digest of each nth scenario under its own seed, by name."""
    return {path.stem: run(path).digest for path in all_scenarios()[::nth]}


if __name__ == "__main__":
    json.dump(digests(int(sys.argv[1])), sys.stdout)
