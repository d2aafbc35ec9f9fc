"""Describes the bytes of a TCP write as a programmer would: a Redis command, SQL, or an HTTP request.

Each write is recognised without knowing the protocol of its connection, so this is only for display,
and for choosing where a fault strikes.
"""

import re
from base64 import b64decode
from collections.abc import Iterator
from contextlib import suppress

MAX_LENGTH = 160
_HTTP = re.compile(rb"(?:([A-Z]+ \S+) HTTP/1\.[01]|HTTP/1\.[01] (\d+[^\r]*))\r\n.*?\r\n\r\n(.*)", re.DOTALL)
_RESP = re.compile(rb"\$(\d+)\r\n|([-+:,#])([^\r]*)\r\n|(?:_|[$*]-1)\r\n|[*%~>]\d+\r\n")
_CONSTANT = re.compile(
    rb'("header":\{[^}]*\}|"(kind|apiVersion|namespace|uid|creationTimestamp)": ?"[^"]*"),? ?'
)
"""The fields of etcd and Kubernetes that say little, and would push the others out of the line."""
_STARTUP = {b"\0\3\0\0": "StartupMessage", b"\4\xd2\x16/": "SSLRequest", b"\4\xd2\x16.": "CancelRequest"}
_OPERATIONS = dict(enumerate(("create", "delete", "exists", "getData", "setData"), 1))
_OPERATIONS |= {8: "getChildren", 9: "sync", 12: "getChildren", 15: "create"}


def describe(data: bytes, statements: dict[bytes, str] | None = None) -> str:
    """Return one short line about `data`. `statements` keeps the prepared statements of its connection."""
    if not data:
        return "end of stream"
    if statements is None:
        statements = {}
    text = _http(data) or _redis(data) or _postgres(data, statements) or _zookeeper(data) or _text(data)
    text = " ".join(text.split())
    return text if len(text) <= MAX_LENGTH else f"{text[: MAX_LENGTH - 3]}..."


def is_complete(data: bytes) -> bool:
    """Return whether a write is known to be a whole request, and not the rest of an earlier one."""
    return bool((data.startswith(b"*") and _redis(data)) or _zookeeper(data))


def may_answer(data: bytes, request: bytes) -> bool:
    """Return whether data from a server can be the reply to a request. ZooKeeper's repeats its `xid`."""
    return not _zookeeper(request) or data[4:8] == request[4:8]


def _text(data: bytes) -> str:
    with suppress(UnicodeDecodeError):
        if "".join((text := data.decode()).split()).isprintable():
            return text
    return f"{len(data)} bytes"


def _http(data: bytes) -> str:
    if match := _HTTP.match(data):
        return f"{_text(match[1] or match[2])} {_json(match[3])}"
    return _json(data) if re.match(rb"([0-9a-f]+\r\n)?\{", data) else ""


def _json(body: bytes) -> str:
    """Return a body without chunk sizes and `_CONSTANT` fields, and with etcd's keys and values decoded."""

    def decoded(match: re.Match[bytes]) -> bytes:
        with suppress(ValueError):
            if (text := b64decode(match[2], validate=True).decode()).isprintable():
                return b'%s"%s"' % (match[1], text.encode())
        return match[0]

    body = _CONSTANT.sub(b"", re.sub(rb"(?m)^[0-9a-f]+\r\n", b"", body))
    return _text(re.sub(rb'("(?:key|value|range_end)": ?)"([^"]*)"', decoded, body))


def _redis(data: bytes) -> str:
    words = []
    at = 0
    while match := _RESP.match(data, at):
        at = match.end()
        if match[1]:
            end = at + int(match[1])
            word = _text(data[at:end])
            at = end + 2  # after the line break
            if re.fullmatch("[0-9a-f]{32,}", word):  # a hash or a token
                word = word[:8]
            words.append(word or '""')
        elif match[2]:
            words.append(_text(match[3]))
        elif match[0].startswith((b"_", b"$-", b"*-")):
            words.append("nil")
    return " ".join(words) if at == len(data) else ""


def _read_values(body: bytes) -> Iterator[str]:
    """Yield the values of a row or of parameters. Short ones that are not text are binary integers."""
    at = 2
    for _ in range(int.from_bytes(body[:2])):
        size = int.from_bytes(body[at : at + 4], signed=True)
        at += 4
        if size < 0:
            yield "NULL"
            continue
        value = body[at : at + size]
        at += size
        is_binary = size <= 8 and not (value.isascii() and value.decode().isprintable())
        if is_binary:
            yield str(int.from_bytes(value, signed=True))
        else:
            yield _text(value)


def _describe_parameters(data: bytes) -> str:
    """Return the values in the end of a Bind message, which begins with a counted list of their formats."""
    formats_size = 2 + 2 * int.from_bytes(data[:2])
    values = ", ".join(_read_values(data[formats_size:]))
    return f"({values})" if values else ""


def _split_messages(data: bytes) -> tuple[list[tuple[bytes, bytes]], bytes]:
    """Return the kind and the body of each of PostgreSQL's messages in `data`, and the bytes after them."""
    messages = []
    while len(data) >= 5 and 4 <= (size := int.from_bytes(data[1:5])) < len(data):
        messages.append((data[:1], data[5 : size + 1]))
        data = data[size + 1 :]
    return messages, data


def _postgres(data: bytes, statements: dict[bytes, str]) -> str:
    if int.from_bytes(data[:4]) == len(data) and (name := _STARTUP.get(data[4:8])):
        return name
    parts: list[str] = []
    from_client = data[:1] in b"QPBX"
    messages, remainder = _split_messages(data)
    for kind, body in messages:
        first, second, rest = (*body.split(b"\0", 2), b"", b"")[:3]
        if kind == b"P":  # Parse
            statements[first] = _text(second)
        if kind == b"B":  # Bind
            statement = statements.get(second, f"EXECUTE {_text(second)}")
            parts += ["" if statement in parts else statement, _describe_parameters(rest)]
        elif from_client:
            parts.append({b"Q": _text(first), b"P": _text(second), b"X": "Terminate"}.get(kind, ""))
        elif kind == b"D":  # DataRow
            parts.append(f"({', '.join(_read_values(body))})")
        elif kind in b"EN":  # ErrorResponse or NoticeResponse: the severity and the message
            fields = [_text(field[1:]) for field in body.split(b"\0") if field.startswith((b"S", b"M"))]
            parts.append(": ".join(fields))
        elif kind == b"C" and not (parts and first.startswith(b"SELECT")):  # CommandComplete
            parts.append(_text(first))
    if remainder:  # so this is another protocol
        return ""
    default = "" if from_client else "ready"
    return " ".join(parts).strip() or default


def _zookeeper(data: bytes) -> str:
    """Return the operation and the path of a request. Replies do not say what they answer."""
    if int.from_bytes(data[:4]) != len(data) - 4:
        return ""
    name = _OPERATIONS.get(int.from_bytes(data[8:12]))
    path = data[16 : 16 + int.from_bytes(data[12:16])]
    if data[4:8] == b"\xff\xff\xff\xfe":
        return "ping"
    if data[4:8] == b"\0\0\0\0" and data[28:32] == b"\0\0\0\x10":  # the version, and the size of a password
        return "connect"
    if name and path[:1] == b"/":
        return f"{name} {_text(path)}"
    return ""
