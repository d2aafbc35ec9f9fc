"""Records are frozen under `python -X dev`, but a hosted program or a Dask worker may not be in that mode."""

import pickle
import subprocess
import sys

import pytest

from protocols.api import Entry

NEXT_TERM = """
import pickle, sys
from dataclasses import replace

entry = pickle.load(sys.stdin.buffer)
pickle.dump(replace(entry, term=entry.term + 1), sys.stdout.buffer)
"""
WITHOUT_FIELDS = """
import pickle
from functools import cached_property
from protocols.api import message

class Sized:
    @cached_property
    def size(self):
        return 8

@message
class Ping(Sized):
    pass

ping = Ping()
ping.size
print(vars(pickle.loads(pickle.dumps(ping))))
"""


@pytest.mark.slow
def test_a_record_can_be_sent_to_a_process_in_developer_mode_and_back() -> None:
    command = [sys.executable, "-X", "dev", "-c", NEXT_TERM]

    answer = subprocess.check_output(command, input=pickle.dumps(Entry(3, "put")))

    assert pickle.loads(answer) == Entry(4, "put")


@pytest.mark.slow
def test_a_message_without_fields_keeps_the_attributes_of_its_base_class() -> None:
    command = [sys.executable, "-X", "dev", "-c", WITHOUT_FIELDS]

    assert subprocess.check_output(command, text=True) == "{'size': 8}\n"
