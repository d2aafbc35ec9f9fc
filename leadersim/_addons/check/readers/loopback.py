"""Finds the addresses of a cluster that no other machine can reach."""

import re
from collections.abc import Iterator
from typing import NamedTuple

from leadersim._addons.check.election import Location
from leadersim._addons.check.readers.draft import LOOPBACK, NO_MACHINE, Draft, parse_host

_TEMPLATE = re.compile(r'\{\{ *GetInterfaceIPs? +\\?"lo0?\\?" *\}\}')
"""The loopback address as a template of go-sockaddr, which Consul, Nomad and Vault fill in."""


class _Address(NamedTuple):
    """A setting to which the members must connect. Any of its hosts will do."""

    setting: str
    hosts: list[str]
    location: Location


def report_loopback(members: list[Draft]) -> None:
    """Report a setting with only loopback addresses, unless the files show a test on one computer."""
    first = members[0]
    is_lock = first.variant == "vault"  # its holders talk only to Consul
    if any(member.refusals for member in members) or is_lock or not first.may_have_several:
        return
    addresses = [address for member in members for address in _list_addresses(member)]
    # The members on one computer need an address or a port each. A sentinel lists only the others.
    shown = max(len(set(map(_list_endpoints, members))), len(first.voters) + (first.system == "sentinel"))
    is_local = all(NO_MACHINE.fullmatch(host) for address in addresses for host in address.hosts)
    if is_local and shown >= first.members:
        return
    for setting, hosts, location in addresses:
        if all(map(LOOPBACK.fullmatch, hosts)):
            notice = (
                f"Because of {setting}, only this machine can connect. Change that, or pass the files of all "
                "members if they share one computer."
            )
            first.report_beyond_model("loopback", notice, location)
            return


def _list_endpoints(member: Draft) -> tuple[str, ...]:
    nodes = [*member.listeners.values(), *(entry.node for entry in member.advertised)]
    return tuple(node.text for node in nodes)


def _list_addresses(member: Draft) -> Iterator[_Address]:
    for entry in member.contacts + member.advertised:
        if listed := _TEMPLATE.sub("localhost", entry.node.text).replace(",", " ").split():
            hosts = [address if address.startswith("::") else parse_host(address) for address in listed]
            yield _Address(entry.name, hosts, entry.location)
    for _, host in member.voters:
        yield _Address(
            "a member's loopback address", [host], member.sizes["members"].location or member.location
        )
