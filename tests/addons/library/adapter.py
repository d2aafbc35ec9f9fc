"""A small Raft with a log and ticks, behind an adapter. Its argument selects a bug or a misbehaviour."""

import json
import os
import random
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

FLAW = sys.argv[1] if sys.argv[1:] else ""
ELECTION_TICKS = 10
Json = dict[str, Any]


class Raft:
    def __init__(self, start: Json) -> None:
        self.id, self.tick_ns = start["id"], start["settings"]["election_timeout"] // ELECTION_TICKS
        self.peers = [node for node in range(1, start["settings"]["nodes"] + 1) if node != self.id]
        self.random = random.Random(None if FLAW == "unseeded" else start["seed"])
        self.term, self.vote, self.log = start["saved"]["term"], start["saved"]["vote"], start["log"]
        self.starts = (start["saved"]["state"] or 0) + 1
        self.role, self.commit, self.leader = "follower", 0, 0
        self.votes: set[int] = set()
        self.matched: dict[int, int] = {}
        self.actions: list[Json] = []
        self.reset_timeout()

    def handle(self, event: Json) -> Json:
        self.actions = []
        match event["event"]:
            case "start":
                self.save()
                self.set_tick(self.random.randrange(self.tick_ns))
            case "timer":
                self.tick()
            case "campaign":
                self.campaign()
            case "propose":
                self.propose(event["value"])
            case "message":
                self.receive(event["from"], event["kind"], event["body"])
        if FLAW == "sends-first":
            self.actions.sort(key=lambda action: action["do"] != "send")
        state = {"role": self.role, "term": self.term, "commit": self.commit, "leader": self.leader}
        return state | {"actions": self.actions}

    def set_tick(self, after_ns: int) -> None:
        self.actions.append({"do": "timer", "name": "tick", "after": after_ns})

    def send(self, to: int, kind: str, **body: object) -> None:
        self.actions.append({"do": "send", "to": to, "kind": kind, "body": {"term": self.term, **body}})

    def save(self) -> None:
        self.actions.append({"do": "save", "term": self.term, "vote": self.vote, "state": self.starts})

    def reset_timeout(self) -> None:
        self.ticks_left = self.random.randrange(ELECTION_TICKS, 2 * ELECTION_TICKS)

    def find_end(self) -> list[int]:
        return [self.log[-1]["term"] if self.log else 0, len(self.log)]

    def tick(self) -> None:
        self.set_tick(self.tick_ns)
        self.ticks_left -= 1
        if self.role == "leader":
            self.replicate()
        elif self.ticks_left <= 0:
            self.campaign()

    def campaign(self) -> None:
        self.role, self.term, self.vote, self.leader = "candidate", self.term + 1, self.id, 0
        self.votes = {self.id}
        self.save()
        self.reset_timeout()
        for peer in self.peers:
            self.send(peer, "RequestVote", end=self.find_end())

    def propose(self, value: str) -> None:
        assert self.role == "leader"
        self.log.append({"term": self.term, "value": value})
        self.replicate()  # a leader may send while it writes (Ongaro's dissertation, 10.2.1)
        self.actions.append({"do": "append", "after": len(self.log) - 1, "entries": self.log[-1:]})

    def replicate(self) -> None:
        for peer in self.peers:
            after = self.matched.get(peer, 0)
            self.send(peer, "Append", after=after, entries=self.log[after:], commit=self.commit)

    def receive(self, source: int, kind: str, body: Json) -> None:
        if body["term"] > self.term:
            self.role, self.term, self.vote, self.leader = "follower", body["term"], 0, 0
            self.save()
        if body["term"] < self.term:
            self.send(source, "Stale")
        elif kind == "RequestVote":
            self.on_request_vote(source, body["end"])
        elif kind == "Vote" and self.role == "candidate":
            self.on_vote(source)
        elif kind == "Append":
            self.on_append(source, body)
        elif kind == "Appended" and self.role == "leader":
            self.on_appended(source, body["index"])

    def on_request_vote(self, candidate: int, end: list[int]) -> None:
        if self.vote in (0, candidate) and (end >= self.find_end() or FLAW == "ignores-logs"):
            self.vote = candidate
            self.save()
            self.reset_timeout()
            self.send(candidate, "Vote")

    def on_vote(self, voter: int) -> None:
        self.votes.add(voter)
        if 2 * len(self.votes) > len(self.peers) + 1:
            self.role, self.leader, self.matched = "leader", self.id, {}
            if FLAW != "no-first-entry":
                self.propose("")

    def on_append(self, leader: int, body: Json) -> None:
        """Accept entries. They follow what this node has acknowledged in this term, so they always fit."""
        self.role, self.leader = "follower", leader
        self.reset_timeout()
        after, entries = body["after"], body["entries"]
        if self.log[after : after + len(entries)] != entries:
            self.log[after:] = entries
            self.actions.append({"do": "append", "after": after, "entries": entries})
        self.commit = max(self.commit, body["commit"])
        self.send(leader, "Appended", index=after + len(entries))

    def on_appended(self, follower: int, index: int) -> None:
        self.matched[follower] = max(index, self.matched.get(follower, 0))
        ends = sorted([len(self.log), *(self.matched.get(peer, 0) for peer in self.peers)])
        on_majority = ends[(len(ends) - 1) // 2]
        if on_majority > self.commit and self.log[on_majority - 1]["term"] == self.term:
            self.commit = on_majority


def misbehave(answer: Json) -> None:
    """Do what `FLAW` says, in place of the first answer as leader."""
    if FLAW == "hangs":
        Path(sys.argv[2]).write_text(str(os.getpid()))
        time.sleep(1000)
    elif FLAW == "panics-with-child":
        subprocess.Popen(["sleep", "60"])
        sys.exit("panic")
    elif FLAW == "panics":
        sys.exit("panic: index out of range")
    elif FLAW == "logs":
        print("INFO became leader")
    elif FLAW == "repeats":
        sys.stdout.write(f"{json.dumps(answer)}\n" * 2)  # in one write, so that no timing can separate them
    elif FLAW.startswith("{"):
        answer |= json.loads(FLAW)
    while FLAW == "floods":
        sys.stdout.write("x" * 65536)


def main() -> None:
    servers: dict[int, Raft] = {}
    for line in sys.stdin:
        event = json.loads(line)
        if event["event"] == "hello":
            answer: Json = {
                "messages": ["RequestVote", "Vote", "Append", "Appended", "Stale"],
                "campaign": True,
            }
        else:
            if event["event"] == "start":
                for process in event["forget"]:
                    del servers[process]
                servers[event["process"]] = Raft(event)
            answer = servers[event["process"]].handle(event)
            if answer["role"] == "leader":
                misbehave(answer)
        print(json.dumps(answer), flush=True)


if __name__ == "__main__":
    main()
