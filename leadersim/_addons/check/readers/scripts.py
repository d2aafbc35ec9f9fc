"""Turns a script or a systemd unit, which `check` refuses, into the command that checks its values.

The script itself cannot be checked, because only running it would show what the program gets.
"""

import re
from collections.abc import Iterator

from leadersim._addons.check.readers.documents import (
    USUAL_VALUES,
    ConfigEntry,
    ConfigNode,
    printable,
    write_call,
)
from leadersim._addons.check.readers.draft import Draft, find_meant, letters
from leadersim._addons.check.readers.operators import find_values
from protocols.api import MS
from sim.syntax.quantities import duration
from sim.trace.wording import join_words

_PROGRAMS = {
    "patroni": "patroni",
    "sentinel": "sentinel",
    "kubernetes": "leader-elect|kube-(scheduler|controller-manager)",
    "vault": "vault",
    "nomad": "nomad",
    "consul": "consul",
    "zookeeper": "zookeeper|zkServer",
    "etcd": "etcd",
}
"""How a script names each system. One that uses another as its store comes before it."""
_SETTING = re.compile(r"""(?<![\w-])-*([a-z][\w-]*)(?=(?: *= *| +)["']?([^\s"'\\]+))""", re.IGNORECASE)
_PREFIX = re.compile("^(etcd_|zoo_|leader-elect-)", re.IGNORECASE)
_BEYOND_VALUES = re.compile(
    r"""(unsafe.no.fsync|force.new.cluster|(?<!\S)--?(bootstrap(.expect[= ]+1)?|dev))(?![\w.-]|=false)"""
    r"""|(leader.elect(ion)?|forceSync)=["']?(false|no)\b"""
    r"""|(-bind|-advertise|[\w-]{0,30}peer.urls)[= ]+["']?(\w+://)?(127\.[\d.]+|localhost)""",
    re.IGNORECASE,
)
"""The settings that can keep a file from passing, and that `--set` cannot state."""


def find_system(script: str) -> str:
    """Return the system that a script seems to start, or "" if it names none."""
    commands = _remove_comments(script)
    return next((system for system, words in _PROGRAMS.items() if re.search(f"(?i){words}", commands)), "")


def suggest_command(script: str, draft: Draft) -> str:
    """Return advice with a command for the system of an empty draft, without a final full stop."""
    entries = list(_list_entries(script))
    if flags := [found[0] for found in _BEYOND_VALUES.finditer(_remove_comments(script))]:
        named_flags = join_words(list(dict.fromkeys(flags))[:3])
        return f"this one seems to set {named_flags}, which may be unsafe; check it in a configuration file"
    for entry in entries:
        meant = find_meant(entry.name, draft.settings)
        if meant and letters(meant) != letters(entry.name):
            return f"{printable(entry.name)} looks like a misspelling of {meant}; correct that first"
    values = _count_members(entries) | find_values(draft, entries)
    named = {letters(entry.name) for entry in entries}
    unread = [key for key in draft.settings if letters(key) in named and key not in values]
    for key in values.keys() & draft.settings.keys():
        if draft.settings[key].unit == "ms":  # so that the user finds the number of the script again
            values[key] = f"{duration(values[key]) // MS}ms"
    usual = USUAL_VALUES[draft.system]
    examples = [key for key in usual if key not in values]
    advice = f"check the values that it seems to have: `{write_call(draft.system, usual | values)}`"
    if examples:
        advice += f". Put in your own {', '.join(examples)}"
    return f"{advice}. Add the values of {join_words(unread)} with --set" if unread else advice


def _remove_comments(script: str) -> str:
    return re.sub(r"(?m)^[ \t]*#.*", "", script)


def _list_entries(script: str) -> Iterator[ConfigEntry]:
    """Yield what may be settings: `--election-timeout 6000`, `tickTime=2000` and `ETCD_PRE_VOTE=true`."""
    for name, value in _SETTING.findall(_remove_comments(script)):
        yield ConfigEntry(_PREFIX.sub("", name), ConfigNode().with_text(value))


def _count_members(entries: list[ConfigEntry]) -> dict[str, str]:
    for entry in entries:
        name = entry.name.lower().replace("_", "-")
        if name == "initial-cluster" and "$" not in entry.node.text:
            return {"members": str(len({part.partition("=")[0] for part in entry.node.text.split(",")}))}
        if name == "bootstrap-expect" and entry.node.count:
            return {"members": entry.node.text}
    return {}
