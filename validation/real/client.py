"""A client that begins five writes a second over real TCP, whether or not earlier ones were answered.

Its rules for retrying copy those of sim/workloads/client.py, so they are no evidence for that module.
"""

import asyncio
import random
import struct
import time
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass
from itertools import count
from typing import Protocol

from validation.real.store import APPLICATION_PORT
from validation.real.testbed import address, sleep_until
from validation.real.timeline import DEADLINE_S, Write

INTERVAL_S = 0.2
RETRY_INTERVAL_S = 0.05
ETCD_PORT = 2379


class Codec(Protocol):
    """The wire format of one connection."""

    port: int
    greeting: bytes

    def encode_request(self, serial: int) -> bytes: ...

    async def read_reply(self, reader: asyncio.StreamReader) -> tuple[int, bool]:
        """Return the serial number of a write, and whether it succeeded."""


class ApplicationCodec:
    """The lines that store.py describes."""

    port = APPLICATION_PORT
    greeting = b""

    def encode_request(self, serial: int) -> bytes:
        return f"{serial}\n".encode()

    async def read_reply(self, reader: asyncio.StreamReader) -> tuple[int, bool]:
        serial, outcome = (await reader.readuntil()).split()
        return int(serial), outcome == b"done"


# The types and flags of HTTP/2's frames, from RFC 9113.
DATA = 0
HEADERS = 1
SETTINGS = 4
END_STREAM = 1
END_HEADERS = 4
FRAME_HEADER = struct.Struct(">3sBBI")  # length, type, flags, stream

PUT_HEADERS = {
    b":method": b"POST",
    b":scheme": b"http",
    b":path": b"/etcdserverpb.KV/Put",
    b":authority": b"etcd",
    b"content-type": b"application/grpc",
    b"te": b"trailers",
    b"grpc-timeout": b"1200m",
}
PUT_REQUEST = b"\x0a\x01k\x12\x01v"
"""The protocol buffer of PutRequest(key="k", value="v")."""


def encode_frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return FRAME_HEADER.pack(len(payload).to_bytes(3), kind, flags, stream) + payload


class EtcdCodec:
    """Just enough gRPC to call etcd's Put. A gRPC library would add its own rules for reconnecting.

    There is no flow control, because a trial sends much less than the initial window of 64 KiB.
    """

    port = ETCD_PORT
    greeting = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + encode_frame(SETTINGS, 0, 0, b"")

    def __init__(self) -> None:
        self._streams = count(1, 2)  # those of a client are odd
        self._serial_of_stream: dict[int, int] = {}

    def encode_request(self, serial: int) -> bytes:
        stream = next(self._streams)
        self._serial_of_stream[stream] = serial
        headers = b""
        for name, value in PUT_HEADERS.items():
            headers += bytes([0, len(name)]) + name + bytes([len(value)]) + value  # uncompressed HPACK
        message = struct.pack(">?I", False, len(PUT_REQUEST)) + PUT_REQUEST
        return encode_frame(HEADERS, END_HEADERS, stream, headers) + encode_frame(
            DATA, END_STREAM, stream, message
        )

    async def read_reply(self, reader: asyncio.StreamReader) -> tuple[int, bool]:
        """A successful call returns a message in a DATA frame. A failed one ends without any."""
        while True:
            length, kind, flags, stream = FRAME_HEADER.unpack(await reader.readexactly(FRAME_HEADER.size))
            await reader.readexactly(int.from_bytes(length))
            is_last = kind == HEADERS and flags & END_STREAM
            if (kind == DATA or is_last) and stream in self._serial_of_stream:
                return self._serial_of_stream.pop(stream), kind == DATA


class Connection:
    """A connection to one server, which holds requests back until it is established."""

    def __init__(self, codec: Codec) -> None:
        self.codec = codec
        self._unsent = codec.greeting
        self._writer: asyncio.StreamWriter | None = None

    def on_established(self, writer: asyncio.StreamWriter) -> None:
        self._writer = writer
        writer.write(self._unsent)

    def send(self, serial: int) -> None:
        request = self.codec.encode_request(serial)
        if self._writer is None:
            self._unsent += request
        else:
            self._writer.write(request)


@dataclass(slots=True)
class Attempt:
    """The latest attempt of a write that is still open. Its timer starts the next attempt."""

    server: int
    timer: asyncio.TimerHandle
    is_refused: bool = False


class Client:
    """Writes to the server that it believes is the leader, and retries at the others, until it is stopped.

    With `is_sticky`, new writes go to the server that last succeeded, like those of `StickyClient`.
    """

    def __init__(
        self, codec: type[Codec], servers: Sequence[int], leader: int, latency_s: float, is_sticky: bool
    ) -> None:
        self.writes: list[Write] = []  # by serial number
        self._codec = codec
        self._servers = random.sample(servers, len(servers))  # the least recently used one comes first
        self._target = leader
        self._attempt_timeout_s = max(0.3, 3 * 2 * latency_s)
        self._is_sticky = is_sticky
        self._leader: int | None = None
        self._confirmed_s = 0.0  # when `_leader` last succeeded
        self._open: dict[int, Attempt] = {}
        self._connections: dict[int, Connection] = {}
        self._loop = asyncio.get_running_loop()
        self._tasks = [asyncio.create_task(self._write_steadily())]

    def stop(self) -> None:
        for attempt in self._open.values():
            attempt.timer.cancel()
        for task in self._tasks:
            task.cancel()

    async def _write_steadily(self) -> None:
        start_s = time.time()
        for serial in count():
            await sleep_until(start_s + serial * INTERVAL_S)
            self.writes.append(Write(time.time()))
            if self._is_sticky and self._leader is not None:
                self._send(serial, self._leader)
            else:
                self._send(serial, self._target)

    def _send(self, serial: int, server: int) -> None:
        timer = self._loop.call_later(self._attempt_timeout_s, self._on_timeout, serial)
        self._open[serial] = Attempt(server, timer)
        if server not in self._connections:
            self._connections[server] = Connection(self._codec())
            self._tasks.append(asyncio.create_task(self._receive_from(server)))
        self._connections[server].send(serial)

    async def _receive_from(self, server: int) -> None:
        connection = self._connections[server]
        try:
            reader, writer = await asyncio.open_connection(address(server), connection.codec.port)
            with closing(writer):
                connection.on_established(writer)
                while True:
                    serial, has_succeeded = await connection.codec.read_reply(reader)
                    if has_succeeded:
                        self._on_success(serial, server)
                    else:
                        self._on_refusal(serial, server)
        except OSError, EOFError:
            del self._connections[server]
            for serial in self._open:
                self._on_refusal(serial, server)

    def _on_success(self, serial: int, server: int) -> None:
        if serial not in self._open:
            return
        self._open.pop(serial).timer.cancel()
        if server != self._target:
            self._switch_to(server)
        self._leader = server
        self._confirmed_s = time.time()
        self.writes[serial].acknowledged_s = self._confirmed_s

    def _on_refusal(self, serial: int, server: int) -> None:
        attempt = self._open.get(serial)
        if attempt is None or attempt.server != server or attempt.is_refused:
            return
        if server == self._leader:
            self._doubt_leader(serial)
        self._switch_from(server)
        attempt.is_refused = True
        attempt.timer.cancel()
        attempt.timer = self._loop.call_later(RETRY_INTERVAL_S, self._retry_or_give_up, serial)

    def _on_timeout(self, serial: int) -> None:
        self._switch_from(self._open[serial].server)
        self._retry_or_give_up(serial)

    def _retry_or_give_up(self, serial: int) -> None:
        if time.time() - self.writes[serial].began_s < DEADLINE_S:
            self._send(serial, self._target)
        else:
            self._doubt_leader(serial)
            del self._open[serial]

    def _doubt_leader(self, failed_serial: int) -> None:
        if self.writes[failed_serial].began_s >= self._confirmed_s:
            self._leader = None

    def _switch_from(self, failed: int) -> None:
        if self._target == failed:
            self._switch_to(next(server for server in self._servers if server != failed))

    def _switch_to(self, server: int) -> None:
        self._servers.remove(self._target)
        self._servers.append(self._target)
        self._target = server
