"""Services that print what their randomness and their network do."""

import random
import socket
import time
import uuid
from contextlib import suppress

import leadersim


def draw(how: str = "") -> None:
    leadersim.leading(lambda: False)
    generator = random.Random(1)
    if how == "fixed":
        random.seed(42)
    elif how == "unseeded":
        random.seed()
        generator.seed()
    state = random.getstate()
    first = random.random(), uuid.uuid4().hex, random.random()
    random.setstate(state)
    print(*first, random.random(), random.random(), generator.random(), end="", flush=True)
    time.sleep(1e6)


def transfer(size: int = 1) -> None:
    """n1 writes at 2 s, and one more byte when n2 answers. n2 prints when each write has arrived."""
    leadersim.leading(lambda: False)
    started = time.monotonic()
    if leadersim.node() == "n1":
        time.sleep(1)
        connection = socket.create_connection(("n2", 9))
        time.sleep(started + 2 - time.monotonic())
        connection.sendall(bytes(size))
        with suppress(ConnectionError):
            connection.sendall(connection.recv(1))
        time.sleep(1e6)
    connection, _ = socket.create_server(("", 9)).accept()
    try:
        for expected in size, 1:
            while expected:
                expected -= len(connection.recv(expected))
            print(time.monotonic() - started)
            connection.sendall(b"x")
    except ConnectionResetError:
        print("reset")
    time.sleep(1e6)


DRAW = leadersim.service(draw)
TRANSFER = leadersim.service(transfer)
