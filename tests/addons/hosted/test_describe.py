"""Traces and `explain` show what a program sent in its own language."""

import struct

import pytest

from leadersim._addons.hosted.describe import describe
from leadersim._explain.failure import FailureSignature
from tests.support.chains import chain_of
from validation.gallery.__main__ import ROWS, scenario


def postgres(**bodies: bytes) -> bytes:
    return b"".join(kind.encode() + struct.pack("!i", len(body) + 4) + body for kind, body in bodies.items())


@pytest.mark.parametrize(
    ("data", "text"),
    [
        (b"*4\r\n$3\r\nSET\r\n$1\r\nk\r\n$4\r\n\r\n\xff\0\r\n$2\r\nNX\r\n", "SET k 4 bytes NX"),
        (b"$-1\r\n", "nil"),
        (b"-NOSCRIPT No matching script\r\n", "NOSCRIPT No matching script"),
        (b"GET /a?b=1 HTTP/1.1\r\nHost: x\r\n\r\n", "GET /a?b=1"),
        (
            b'POST /v3/kv/put HTTP/1.1\r\nHost: x\r\n\r\n{"key": "bGVhZGVy"}',
            'POST /v3/kv/put {"key": "leader"}',
        ),
        (b'HTTP/1.1 409 Conflict\r\nA: b\r\n\r\n7\r\n{"a":1}\r\n0\r\n\r\n', '409 Conflict {"a":1}'),
        (postgres(Q=b"select\n 1\0"), "select 1"),
        (postgres(P=b"\0select $1\0\0\0", B=b"\0\0\0\1\0\1\0\1\0\0\0\2\0\7\0\0", S=b""), "select $1 (7)"),
        (postgres(D=b"\0\1\0\0\0\1t", C=b"SELECT 1\0", Z=b"I"), "(t)"),
        (postgres(E=b"SERROR\0C40P01\0Mdeadlock detected\0\0"), "ERROR: deadlock detected"),
        (struct.pack("!4i2s?", 15, 1, 3, 2, b"/a", True), "exists /a"),
        (b"\xff\0", "2 bytes"),
        (b"", "end of stream"),
    ],
)
def test_write_is_described(data: bytes, text: str) -> None:
    assert describe(data) == text


def test_a_prepared_statement_is_shown_as_its_sql() -> None:
    statements: dict[bytes, str] = {}
    describe(postgres(P=b"s1\0select $1\0\0\0", S=b""), statements)

    assert describe(postgres(B=b"\0s1\0\0\0\0\1\0\0\0\0017\0\0", S=b""), statements) == "select $1 (7)"


@pytest.mark.slow
def test_explain_shows_the_statements_of_a_hosted_program() -> None:
    row = next(row for row in ROWS if row.module == "documented.psycopg_advisory")
    crash = {"at": "2s", "crash": "s1", "for": "1s"}

    chain = chain_of(scenario(row, crash, 8) | {"seed": 1}, FailureSignature("exclusive_leadership"))

    assert any("SELECT pg_advisory_lock(1)" in step.fields.get("label", "") for step in chain)


@pytest.mark.slow
def test_explain_does_not_call_the_number_of_a_hosted_leadership_a_term() -> None:
    """The program's lock has no terms. leadersim only numbers its leaderships."""
    row = next(row for row in ROWS if row.module == "documented.psycopg_advisory")
    crash = {"at": "2s", "crash": "s1", "for": "1s"}

    chain = chain_of(scenario(row, crash, 8) | {"seed": 1}, FailureSignature("exclusive_leadership"))

    assert {"term" in step.fields for step in chain if step.key == "chain-led"} == {False}


def test_zookeeper_s_request_to_connect_is_named() -> None:
    """It has a version, a zxid, a timeout, a session, a password of 16 bytes and a flag."""
    body = bytes(12) + (10_000).to_bytes(4) + bytes(8) + (16).to_bytes(4) + bytes(17)

    assert describe(len(body).to_bytes(4) + body) == "connect"
