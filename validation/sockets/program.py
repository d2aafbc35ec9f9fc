"""The client and server of the timelines. The same code runs on Linux and in the simulator."""

import errno
import json
import os
import socket
import sys
import time
from collections.abc import Callable

ADDRESSES = {"n1": "10.0.0.1", "n2": "10.0.0.2"}
PORT = 7
CONNECT_AT_S = 1
"""The earliest time of a connection, by which the server listens."""
DURATION_S = 240


class Program:
    """The steps of a script, which act on the newest open socket. Their arguments are text or seconds."""

    def __init__(self, origin_s: float) -> None:
        self.origin_s = origin_s
        self.sockets: list[socket.socket] = []
        self.listener: socket.socket | None = None
        self.options: dict[tuple[int, int], int] = {}

    def run(self, script: str, report: Callable[[str], None]) -> None:
        """Report the time and outcome of each step that has one, as JSON, and then stay alive."""
        for step in script.split(", "):
            name, *arguments = step.split()
            try:
                outcome = getattr(self, name)(*arguments)
            except OSError as error:
                outcome = errno.errorcode[error.errno or 0]
            if outcome is not None:
                report(json.dumps([round(time.time() - self.origin_s, 3), f"{step}: {outcome}"]))
        self.at(DURATION_S + 10)

    def at(self, seconds: str | float) -> None:
        time.sleep(max(0, self.origin_s + float(seconds) - time.time()))

    def keepalive(self, idle: str, interval: str, probes: str) -> None:
        self.options[socket.SOL_SOCKET, socket.SO_KEEPALIVE] = 1
        self.options[socket.IPPROTO_TCP, socket.TCP_KEEPIDLE] = int(idle)
        self.options[socket.IPPROTO_TCP, socket.TCP_KEEPINTVL] = int(interval)
        self.options[socket.IPPROTO_TCP, socket.TCP_KEEPCNT] = int(probes)

    def user_timeout(self, seconds: str) -> None:
        self.options[socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT] = 1000 * int(seconds)

    def connect(self) -> str:
        self.at(CONNECT_AT_S)
        self.sockets.append(socket.socket())
        for (level, option), value in self.options.items():
            self.sockets[-1].setsockopt(level, option, value)
        self.sockets[-1].connect((ADDRESSES["n2"], PORT))
        return "ok"

    def accept(self) -> str:
        if self.listener is None:
            self.listener = socket.create_server(("", PORT))
        self.sockets.append(self.listener.accept()[0])
        return "ok"

    def send(self, text: str) -> str:
        self.sockets[-1].sendall(text.encode())
        return "ok"

    def recv(self) -> str:
        return self.sockets[-1].recv(100).decode() or "end of stream"

    def error(self) -> str:
        number = self.sockets[-1].getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
        return errno.errorcode[number] if number else "none"

    def shutdown(self) -> None:
        self.sockets[-1].shutdown(socket.SHUT_WR)

    def close(self) -> None:
        self.sockets.pop().close()

    def exit(self) -> None:
        os._exit(0)


if __name__ == "__main__":
    Program(float(sys.argv[1])).run(sys.argv[2], lambda line: print(line, flush=True))
