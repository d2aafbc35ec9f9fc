"""Runs a dialogue: a generator of client calls that yields a label and the answer for each."""

import json
from importlib import import_module
from pathlib import Path
from typing import Any

ANSWERS = Path(__file__).parent / "answers"


def answers(server: str, host: str, port: int) -> list[Any]:
    """Return the labels and answers of the dialogue with a server, as JSON values."""
    dialogue = import_module(f"validation.servers.{server}_calls").dialogue(host, port)
    return [json.loads(json.dumps(line, default=repr, sort_keys=True)) for line in dialogue]


def differences(server: str, host: str, port: int) -> list[str]:
    """Return the answers that differ from those recorded from the real server."""
    recorded = map(json.loads, (ANSWERS / f"{server}.jsonl").read_text("utf-8").splitlines()[1:])
    pairs = zip(recorded, answers(server, host, port), strict=True)
    return [f"\n     real: {real}\nsimulated: {simulated}" for real, simulated in pairs if real != simulated]
