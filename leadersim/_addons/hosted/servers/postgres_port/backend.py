"""Version 3 of PostgreSQL's frontend/backend protocol (chapter 55 of the manual of PostgreSQL 15).

Each connection has a thread of its own, and every user is trusted.
"""

import socket
import struct
import threading
from contextlib import suppress
from dataclasses import dataclass
from io import BytesIO
from typing import Any

from leadersim._addons.hosted.origins import origins_of
from leadersim._addons.hosted.scheduler import program
from leadersim._addons.hosted.servers.postgres_port.errors import Fatal, SqlError, UnsupportedSql
from leadersim._addons.hosted.servers.postgres_port.select import Value
from leadersim._addons.hosted.servers.postgres_port.session import (
    IN_TRANSACTION,
    REPORTED,
    CompiledStatement,
    PostgresServer,
    SqlSession,
    split,
)
from leadersim._addons.hosted.servers.postgres_port.values import BINARY, decoded, encoded
from leadersim._addons.hosted.servers.refusal import refuse

PROTOCOL = 3 << 16
CANCEL_REQUEST = 80877102
SSL_REQUEST = 80877103
GSS_REQUEST = 80877104
_TAGS = {
    "select": "SELECT {}",
    "insert": "INSERT 0 {}",
    "update": "UPDATE {}",
    "delete": "DELETE {}",
    "show": "SHOW",
}
"""The command tags of the statements that yield rows, with a slot for their number."""


class Body(BytesIO):
    """Decodes the fields of a message in order."""

    def number(self, form: str) -> int:
        """Return an integer with the `struct` format `form`."""
        return int(struct.unpack(f"!{form}", self.read(struct.calcsize(f"!{form}")))[0])

    def numbers(self, form: str) -> tuple[int, ...]:
        """Return a counted list of integers."""
        return tuple(self.number(form) for _ in range(self.number("h")))

    def text(self) -> str:
        """Return a null-terminated string."""
        return self.read(self.getvalue().index(0, self.tell()) + 1 - self.tell())[:-1].decode()


@dataclass(slots=True)
class Portal:
    """A statement with its arguments, the formats of its columns, and the rows that were not sent yet."""

    statement: CompiledStatement
    arguments: list[Any]
    formats: tuple[int, ...] = ()
    result: Any = None


def _format(formats: tuple[int, ...], index: int) -> int:
    """Return whether a value is binary. No format means text, and a single one applies to all values."""
    return formats[index % len(formats)] if formats else 0


class Backend:
    """Serves one connection."""

    session: SqlSession

    def __init__(self, server: PostgresServer, connection: Any) -> None:
        self._server = server
        self._connection = connection
        self._origins = origins_of(connection.fileno())
        self._output = b""
        self._portals: dict[str, Portal] = {}
        self._sql = "the connection request"  # for refusals

    def run(self) -> None:
        """Serve until either side ends the session."""
        with self._connection, suppress(OSError, EOFError):
            try:
                if self._start():
                    try:
                        self._serve()
                    finally:
                        self.session.close()
            except (Fatal, SqlError) as error:
                self._report(b"E", "FATAL", *error.args)
                self._flush()
            except UnsupportedSql as error:
                refuse("postgres", f"{error} (in {self._sql[:200]})", error.advice)

    def _read(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            if not (received := self._connection.recv(size - len(data))):
                raise EOFError
            data += received
        return data

    def _body(self) -> Body:
        return Body(self._read(int.from_bytes(self._read(4)) - 4))

    def _send(self, kind: bytes, body: bytes = b"") -> None:
        self._output += kind + struct.pack("!i", len(body) + 4) + body

    def _report(self, kind: bytes, severity: str, state: str, message: str) -> None:
        self._send(kind, f"S{severity}\0V{severity}\0C{state}\0M{message}\0\0".encode())

    def _flush(self, _: Any = None) -> None:
        output = self._output
        self._output = b""
        if output:
            self._connection._end.has_lock = hasattr(self, "session") and self.session.has_lock
            self._connection.sendall(output)

    def _start(self) -> bool:
        """Read the startup message, and return whether it begins a session."""
        while (code := (body := self._body()).number("i")) in (SSL_REQUEST, GSS_REQUEST):
            self._connection.sendall(b"S" if code == SSL_REQUEST else b"N")  # hosted TLS encrypts nothing
        if code == CANCEL_REQUEST:
            if session := self._server.sessions.get(body.number("i")):
                session.cancel()
                program().notify()
            return False
        if code != PROTOCOL:
            raise UnsupportedSql(f"version {code >> 16}.{code & 0xFFFF} of the protocol")
        options = {name: body.text() for name in iter(body.text, "")}
        self._connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        self.session = SqlSession(self._server, self._connection, options)
        self._send(b"R", bytes(4))
        for name, value in REPORTED.items():
            self._send(b"S", f"{name}\0{value}\0".encode())
        self._send(b"K", struct.pack("!ii", self.session.pid, 0))
        self._sync()
        return True

    def _serve(self) -> None:
        handlers: dict[bytes, Any] = {
            b"Q": self._query,
            b"P": self._parse,
            b"B": self._bind,
            b"D": self._describe,
            b"E": self._execute,
            b"C": self._close,
            b"H": self._flush,
            b"S": self._sync,
        }
        kind = b"S"
        failed = False
        while (kind := self._next_kind(idle=kind in b"QS")) != b"X":
            body = self._body()
            failed = failed and kind != b"S"
            if kind not in handlers:
                raise UnsupportedSql(f"the message {kind.decode()}")
            if kind == b"H" and self.session.has_used_table:  # the client would act before the commit
                raise UnsupportedSql(*IN_TRANSACTION)
            self.session.statement_start_us = self.session.clock_us()
            try:
                if not failed:  # after an error, messages are skipped up to the next Sync
                    handlers[kind](body)
            except SqlError as error:
                self.session.fail()
                self._report(b"E", "ERROR", *error.args)
                failed = kind != b"Q"
                if failed:
                    self._flush()
                else:
                    self._sync()

    def _next_kind(self, idle: bool) -> bytes:
        """Wait for a message. The idle timeouts run only after ReadyForQuery."""
        session = self.session
        connection = self._connection
        if session.status == "I":
            setting = "idle_session_timeout"
            timed_out = Fatal("57P05", "terminating connection due to idle-session timeout")
        else:
            setting = "idle_in_transaction_session_timeout"
            timed_out = Fatal("25P03", "terminating connection due to idle-in-transaction timeout")
        timeout_ms = session.get(setting) if idle else 0
        seconds = timeout_ms / 1000 if timeout_ms else None
        if not program().wait_until(
            lambda: connection._end.readable or isinstance(session.interrupt, Fatal), seconds
        ):
            raise timed_out
        if isinstance(session.interrupt, Fatal):
            raise session.interrupt
        session.interrupt = None  # there was no statement to cancel
        return self._read(1)

    def _sync(self, _: Any = None) -> None:
        self.session.finish()
        if self.session.status == "I":
            self._portals.clear()
        self._send(b"Z", self.session.status.encode())
        self._flush()

    def _query(self, body: Body) -> None:
        for self._sql in split(body.text()) or [""]:
            portal = Portal(self.session.compile(self._sql), [])
            if portal.statement.parameters:
                raise SqlError("42P02", "there is no parameter $1")
            if portal.statement.columns is not None:
                self.session.admit(portal.statement)
                self._columns(portal.statement.columns, ())
            self._run(portal, 0)
        self._sync()

    def _parse(self, body: Body) -> None:
        name = body.text()
        self._sql, *others = split(body.text()) or [""]
        if others:
            raise SqlError("42601", "cannot insert multiple commands into a prepared statement")
        if name and name in self.session.prepared:
            raise SqlError("42P05", f'prepared statement "{name}" already exists')
        statement = self.session.compile(self._sql, body.numbers("i"))
        self.session.admit(statement)
        self.session.prepared[name] = statement
        self._send(b"1")

    def _statement(self, name: str) -> CompiledStatement:
        if name not in self.session.prepared:
            raise SqlError("26000", f'prepared statement "{name}" does not exist')
        return self.session.prepared[name]

    def _portal(self, name: str) -> Portal:
        if name not in self._portals:
            raise SqlError("34000", f'portal "{name}" does not exist')
        return self._portals[name]

    def _bind(self, body: Body) -> None:
        name = body.text()
        statement = self._statement(body.text())
        formats = body.numbers("h")
        self._sql = statement.sql
        if body.number("h") != len(statement.parameters):
            raise SqlError("08P01", "bind message supplies the wrong number of parameters")
        arguments = []
        for index, kind in enumerate(statement.parameters):
            size = body.number("i")
            value = None
            if size >= 0:  # NULL has the size -1
                value = decoded(body.read(size), kind, _format(formats, index))
            arguments.append(value)
        self._portals[name] = Portal(statement, arguments, body.numbers("h"))
        self._send(b"2")

    def _describe(self, body: Body) -> None:
        if body.read(1) == b"S":
            portal = Portal(self._statement(body.text()), [])
            kinds = portal.statement.parameters
            self._send(b"t", struct.pack(f"!h{len(kinds)}i", len(kinds), *kinds))
        else:
            portal = self._portal(body.text())
        if portal.statement.columns is None:
            self._send(b"n")
        else:
            self._columns(portal.statement.columns, portal.formats)

    def _columns(self, columns: list[Value], formats: tuple[int, ...]) -> None:
        body = struct.pack("!h", len(columns))
        for index, (kind, _, name, _) in enumerate(columns):
            size = BINARY[kind].size if kind in BINARY else -1
            body += f"{name}\0".encode() + struct.pack(
                "!ihihih", 0, 0, kind, size, -1, _format(formats, index)
            )
        self._send(b"T", body)

    def _execute(self, body: Body) -> None:
        self._run(self._portal(body.text()), body.number("i"))

    def _run(self, portal: Portal, limit: int) -> None:
        """Run a portal if it is new, and send up to `limit` rows, or all of them if that is 0."""
        statement = portal.statement
        self._sql = statement.sql
        if portal.result is None:
            portal.result = self.session.execute(statement, portal.arguments)
            if statement.command in ("insert", "update", "delete") and portal.result:
                self._origins.changed()
        while self.session.warnings:
            self._report(b"N", "WARNING", *self.session.warnings.pop(0))
        if statement.command not in _TAGS:
            if portal.result:
                self._send(b"C", f"{portal.result}\0".encode())
            else:
                self._send(b"I")  # EmptyQueryResponse
            return
        tag = f"{_TAGS[statement.command]}\0".format(len(portal.result)).encode()
        if statement.columns is None:
            self._send(b"C", tag)
            return
        rows = portal.result[: limit or None]
        portal.result = portal.result[len(rows) :]
        for row in rows:
            cells = enumerate(zip(row, statement.columns, strict=True))
            data = [
                encoded(value, column.type, _format(portal.formats, index))
                for index, (value, column) in cells
            ]
            self._send(b"D", struct.pack("!h", len(row)) + b"".join(data))
        if limit and len(rows) == limit:
            self._send(b"s")
        else:
            self._send(b"C", tag)

    def _close(self, body: Body) -> None:
        names: dict[str, Any] = self.session.prepared if body.read(1) == b"S" else self._portals
        names.pop(body.text(), None)
        self._send(b"3")


def serve(port: int = 5432) -> None:
    """Serve until killed."""
    server = PostgresServer()
    listener = socket.socket()
    listener.bind(("", port))
    listener.listen()
    while True:
        threading.Thread(target=Backend(server, listener.accept()[0]).run, daemon=True).start()
