"""Raft's election as an ordinary program with threads, over UDP or TCP, and variants with classic bugs."""

import json
import os
import queue
import random
import socket
import threading
import time
from contextlib import suppress
from pathlib import Path

from leadersim import leading, node, service

PORT = 7000
HEARTBEAT_S, TIMEOUT_S = 0.1, 0.3
Message = tuple[str, int, str]
"""The kind, the term and the sender."""


class Datagrams:
    def __init__(self) -> None:
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._socket.bind(("", PORT))

    def send(self, peer: str, message: Message) -> None:
        self._socket.sendto(json.dumps(message).encode(), (peer, PORT))

    def receive(self, timeout_s: float) -> Message | None:
        self._socket.settimeout(timeout_s)
        with suppress(TimeoutError):
            kind, term, sender = json.loads(self._socket.recv(1000))
            return kind, term, sender
        return None


class Streams:
    """One lasting connection to each peer, with a thread for each end."""

    def __init__(self) -> None:
        self._inbox: queue.Queue[Message] = queue.Queue()
        self._outboxes: dict[str, queue.Queue[Message]] = {}
        threading.Thread(target=self._accept, args=[socket.create_server(("", PORT))], daemon=True).start()

    def send(self, peer: str, message: Message) -> None:
        if peer not in self._outboxes:
            self._outboxes[peer] = queue.Queue()
            threading.Thread(target=self._write, args=[peer], daemon=True).start()
        self._outboxes[peer].put(message)

    def receive(self, timeout_s: float) -> Message | None:
        with suppress(queue.Empty):
            return self._inbox.get(timeout=timeout_s)
        return None

    def _write(self, peer: str) -> None:
        while True:
            message = self._outboxes[peer].get()
            with suppress(OSError), socket.create_connection((peer, PORT), timeout=2) as connection:
                while True:
                    connection.sendall(json.dumps(message).encode() + b"\n")
                    message = self._outboxes[peer].get()

    def _accept(self, listener: socket.socket) -> None:
        while True:
            threading.Thread(target=self._read, args=[listener.accept()[0]], daemon=True).start()

    def _read(self, connection: socket.socket) -> None:
        with suppress(OSError), connection:
            for line in connection.makefile():
                self._inbox.put(tuple(json.loads(line)))


class Peer:
    def __init__(self, nodes: int, bug: str, network: Datagrams | Streams) -> None:
        self.nodes, self.bug, self.network = nodes, bug, network
        self.term, self.voted_for = 0, None
        if Path("state").exists():
            self.term, self.voted_for = json.loads(Path("state").read_text() or "[0, null]")
        self.role = "follower"
        self.votes: list[str] = []
        self.reset_timer()

    def run(self) -> None:
        while True:
            if (left_s := self.deadline - time.monotonic()) <= 0:
                self.on_timeout()
            elif message := self.network.receive(left_s):
                self.on_message(*message)

    def on_timeout(self) -> None:
        if self.role != "leader":
            self.role, self.term, self.voted_for, self.votes = "candidate", self.term + 1, node(), [node()]
            self.save()
        for peer in (f"n{number}" for number in range(1, self.nodes + 1)):
            if peer != node():
                self.send(peer, "heartbeat" if self.role == "leader" else "ask")
        self.reset_timer()

    def on_message(self, kind: str, term: int, sender: str) -> None:
        if term > self.term:
            self.term, self.voted_for = term, None
            if self.role != "follower":
                self.role = "follower"
                self.reset_timer()
            self.save()
        if term < self.term and not (kind == "vote" and self.bug == "stale_vote"):
            self.send(sender, "outdated")
        elif kind == "heartbeat" and self.role != "leader":
            self.role = "follower"
            self.reset_timer()
        elif kind == "ask" and (self.voted_for in (None, sender) or self.bug == "double_vote"):
            self.voted_for = sender
            self.save()
            self.send(sender, "vote")
            self.reset_timer()
        elif kind == "vote" and self.role == "candidate":
            self.count_vote(sender)

    def count_vote(self, voter: str) -> None:
        if voter not in self.votes or self.bug == "duplicate_vote":
            self.votes.append(voter)
        if 2 * len(self.votes) > self.nodes or (2 * len(self.votes) == self.nodes and self.bug == "half"):
            self.role = "leader"
            self.on_timeout()

    def send(self, peer: str, kind: str) -> None:
        self.network.send(peer, (kind, self.term, node()))

    def reset_timer(self) -> None:
        wait_s = HEARTBEAT_S if self.role == "leader" else random.uniform(TIMEOUT_S, 2 * TIMEOUT_S)
        self.deadline = time.monotonic() + wait_s

    def save(self) -> None:
        if self.bug == "no_files":
            return
        with open("state.new", "w") as file:
            json.dump([self.term, None if self.bug == "vote_not_saved" else self.voted_for], file)
            file.flush()
            if self.bug != "no_fsync":
                os.fsync(file.fileno())
        os.rename("state.new", "state")
        if self.bug != "no_fsync":
            folder = os.open(".", os.O_RDONLY)
            os.fsync(folder)
            os.close(folder)


def run(nodes: int, bug: str = "", tcp: bool = False, claim: str = "term") -> None:
    peer = Peer(nodes, bug, Streams() if tcp else Datagrams())
    leading(
        lambda: peer.role == "leader",
        until=(lambda: time.monotonic() + 1) if claim == "deadline" else None,
        token={"nothing": None, "rank": lambda: int(node()[1:])}.get(claim, lambda: peer.term),
    )
    peer.run()


def configurable(nodes: int = 3, bug: str = "", tcp: bool = False, claim: str = "term") -> None:
    run(nodes, bug, tcp, claim)


def double_vote() -> None:
    run(3, "double_vote")


def vote_not_saved() -> None:
    run(3, "vote_not_saved")


def half(nodes: int = 3) -> None:
    run(nodes, "half")


def no_fsync() -> None:
    run(3, "no_fsync")


def duplicate_vote(nodes: int = 3) -> None:
    run(nodes, "duplicate_vote")


def stale_vote() -> None:
    run(3, "stale_vote")


def many_saves() -> None:
    peer = Peer(3, "", Datagrams())
    leading(lambda: node() == "n1")
    for _ in range(200):
        peer.save()
    time.sleep(60)


SPEC = service(configurable)
TIMED = service(configurable, lease=2 * TIMEOUT_S)
MANY_SAVES = service(many_saves)
EXCLUSIVE = service(configurable, tolerates=["partition"])
UNSYNCED = service(configurable, storage="unsynced")
IN_MEMORY = service(configurable, storage="none")
DOUBLE_VOTE = service(double_vote)
VOTE_NOT_SAVED = service(vote_not_saved)
HALF = service(half)
NO_FSYNC = service(no_fsync)
DUPLICATE_VOTE = service(duplicate_vote)
STALE_VOTE = service(stale_vote)
