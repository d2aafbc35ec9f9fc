"""Where the members of an election run, and which coordinator they use.

Hosts are compared as they are written; no name is resolved. Two pods or Compose services count as two
machines. A host "" is one that a variable hides.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

from analysis.grouping import group_by
from leadersim._check.election import Count
from leadersim._check.readers.documents import ConfigNode, printable
from leadersim._check.readers.draft import Draft, hosts_in, is_placeholder
from leadersim._check.readers.processes import ConfiguredProcess, count_running

_COORDINATORS = {
    ("patroni", "etcd"): ("etcd",),
    ("patroni", "etcd3"): ("etcd",),
    ("patroni", "zookeeper"): ("zookeeper",),
    ("patroni", "consul"): ("consul",),
    ("patroni", ""): ("etcd", "zookeeper", "consul"),
    ("vault", "vault"): ("consul",),
}
"""The systems that may be the coordinator of each system and variant."""
_ENDPOINTS = re.compile(r"(PATRONI_)?(ETCD3?|ZOOKEEPER|CONSUL)_(HOSTS?|URL)")  # Spilo's have no prefix
_IDENTITIES = {
    "etcd": ("ETCD_NAME",),
    "zookeeper": ("ZOO_MY_ID", "ZOO_SERVER_ID", "ZOOKEEPER_SERVER_ID"),
    "patroni": ("PATRONI_NAME",),
}
"""The variables that must differ between the members of a cluster."""
_LOCAL = re.compile(r"localhost|127\.[0-9.]+|0\.0\.0\.0|::1?")


def count_processes(clusters: list[list[Draft]], processes: list[ConfiguredProcess]) -> None:
    """Give each member the processes and hosts of its cluster, and all that is said about their number."""
    for first, *_ in clusters:
        if first.system == "kubernetes" and first.process:  # each workload is an election of its own
            first.processes = [first.process]
            _report_one_machine(first)
    clusters = [members for members in clusters if members[0].system != "kubernetes"]
    for members in clusters:
        first = members[0]
        first.counts = [count for member in members for count in member.counts]
        first.addresses = [host for member in members for host in member.addresses]
        first.peers = max((member.peers for member in members), key=lambda peers: len(drop_local(peers)))
        hosts = [process for process in processes if any(process.hosts(member.source) for member in members)]
        # The file may be built into the image. The hosts that it names then still lead to the containers.
        named = first.addresses if first.system == "patroni" else first.peers
        hosts = hosts or [process for process in processes if _find_reachable([process], named)]
        first.processes = _keep_largest_scope([host for host in hosts if first.system in host.name] or hosts)
    for members in clusters:
        _count(members, [first for first, *_ in clusters])


def _count(members: list[Draft], drafts: list[Draft]) -> None:
    """Count the processes of a cluster. `drafts` has one member of each cluster of the deployment."""
    first, hosts = members[0], members[0].processes
    if len(names := {member.member_name for member in members} - {""}) > 1:
        first.count(len(names), "guess")
    number = count_running(hosts)
    if number is None and len(hosts) == 1:
        number = hosts[0].replicas
    if first.system == "vault" and not first.counts and _is_one_service(first):
        first.count(1, "guess")  # it may run on several hosts, but nothing says so
    is_counted = any(count.source == "workload" for count in first.counts)
    if number is not None and not is_counted and not _may_run_elsewhere(first, number, drafts):
        first.count(number, "workload", hosts[0].location)
    _place_voters(members)
    for member in members[1:]:
        member.counts, member.processes = list(first.counts), hosts
        member.addresses, member.peers = first.addresses, first.peers
    _report_one_machine(first)
    _report_duplicates(first)


def _place_voters(members: list[Draft]) -> None:
    """Record the machine of each voter. Sentinels need not list each other, so their files are the list."""
    first = members[0]
    if _is_in_compose(first) or any(process.workload for process in first.processes):
        return
    own = dict.fromkeys(member.listens_on for member in members if member.listens_on)
    if len(own) == len(members) >= max(2, len(first.peers)):
        first.peers = [host for host, _ in own]
        first.count(len(own), "initial")
    if first.system in ("etcd", "zookeeper", "sentinel") and "members" not in first.doubts:
        first.voter_hosts = [host for host in first.peers if drop_local([host])]


def _keep_largest_scope(hosts: list[ConfiguredProcess]) -> list[ConfiguredProcess]:
    """Return the largest cluster of containers that share a file. Patroni's variable overrides the file."""
    by_scope = group_by(hosts, lambda host: host.variables.get("PATRONI_SCOPE", ConfigNode()).text)
    return max(by_scope.values(), key=len, default=[])


def _report_one_machine(draft: Draft) -> None:
    if _is_on_one_machine(draft):
        draft.report("members-on-one-machine", count=draft.members)


def _report_duplicates(draft: Draft) -> None:
    """Report containers of one file that have the same identity. Other files may be alternatives."""
    seen: dict[tuple[str, str], ConfiguredProcess] = {}
    for process in draft.processes:
        flag = process.flag("name", "node") if draft.system in ("etcd", "consul") else None
        entry = flag or next(filter(None, map(process.variable, _IDENTITIES.get(draft.system, ()))), None)
        if entry and not is_placeholder(entry.node):
            first = seen.setdefault((process.location.file, entry.node.text), process)
            if first.name != process.name:
                draft.report(
                    "duplicate-member", entry.location, setting=printable(entry.name), other=first.name
                )


def _may_run_elsewhere(draft: Draft, number: int, drafts: list[Draft]) -> bool:
    """Return whether the voters that are configured beyond a number of processes may run all the same."""
    if not 0 < number < (draft.members or 0):
        return False
    listed = [] if draft.system == "sentinel" else draft.peers  # which records addresses that change
    remote, reached = drop_local(listed), _find_reachable(draft.processes, listed)
    is_set = any(process.workload and process.workload.kind == "StatefulSet" for process in draft.processes)
    # Peers that find each other by the names of their containers are all in this deployment.
    if listed and not reached and (remote or not is_set):
        return True
    if is_set and number > 1:
        return False
    # Members that are deployed one by one, or whose files differ, are not recognised as one cluster.
    if number == 1 and remote != reached:
        return True
    others = [other for other in drafts if other is not draft and other.system == draft.system]
    others = [other for other in others if len({other.site, draft.site} - {""}) < 2]
    # One that runs the same peers is an alternative to this one, and does not complete it.
    return any(
        other.members in (draft.members, None) and not _find_reachable(other.processes, reached)
        for other in others
    )


def _is_in_compose(draft: Draft) -> bool:
    return any((process.image or process.volumes) and not process.workload for process in draft.processes)


def _is_one_service(draft: Draft) -> bool:
    return len(draft.processes) == 1 and _is_in_compose(draft) and draft.processes[0].replicas is None


def _is_on_one_machine(draft: Draft) -> bool:
    """Return whether all members have one host. On localhost or in Compose, that is a test and no mistake."""
    if (draft.system, draft.variant) in _COORDINATORS or _is_in_compose(draft) or (draft.members or 0) < 2:
        return False
    if len(draft.peers) == draft.members and len(set(draft.peers)) == 1:
        return bool(drop_local(draft.peers))
    pods = [process.workload.pod for process in draft.processes if process.workload]
    nodes = {(pod["nodeName"] or pod["nodeSelector"]["kubernetes.io/hostname"]).text for pod in pods}
    is_plain = len(nodes) == 1 and all(re.fullmatch(r"[a-z0-9.-]+", node) for node in nodes)
    return is_plain and draft.system != "patroni" and count_running(draft.processes) == draft.members


def link(clusters: list[list[Draft]], processes: list[ConfiguredProcess]) -> None:
    """Find the coordinator of each cluster among the others of its deployment."""
    for members in clusters:
        first = members[0]
        if (first.system, first.variant) not in _COORDINATORS:
            continue
        has_one_endpoint = len({host for member in members for host in member.endpoints}) == 1
        first.endpoints = max((member.endpoints for member in members), key=len)
        if first.system == "patroni":  # whose variables override its file
            variables = {
                name: node for process in first.processes for name, node in process.variables.items()
            }
            lists = (hosts_in(node) for name, node in variables.items() if _ENDPOINTS.fullmatch(name))
            first.endpoints = max(lists, key=len, default=[]) or first.endpoints
        for member in members:
            member.endpoints = first.endpoints
        candidates, remote = _list_candidates(first, clusters), drop_local(first.endpoints)
        found = [cluster for cluster in candidates if _hosts_of(cluster, remote)]
        if not found:
            # An endpoint that names another process of the deployment is an agent or a proxy.
            is_outside = remote != _find_reachable(processes, remote)
            found = [cluster for cluster in candidates if not (is_outside and _has_known_hosts(cluster))]
        _use_the_only(members, found)
        if first.system == "vault" and has_one_endpoint and first.uses and _is_one_server(first.uses, remote):
            first.report("single-endpoint")


def _is_one_server(cluster: Draft, hosts: set[str]) -> bool:
    """Return whether a host is one of several servers, and not a name that leads to any of them."""
    services = [
        process for process in cluster.processes if not process.workload and (process.replicas or 1) == 1
    ]
    is_service = sum(bool(_find_reachable([service], hosts)) for service in services) == 1
    return (cluster.members or 0) > 1 and (is_service or bool(hosts & {*cluster.addresses}))


def _list_candidates(draft: Draft, clusters: list[list[Draft]]) -> list[Draft]:
    kinds = _COORDINATORS.get((draft.system, draft.variant), ())
    return [first for first, *_ in clusters if first.system in kinds and first.status != "disabled"]


def _hosts_of(draft: Draft, hosts: set[str]) -> set[str]:
    """Return those of some hosts that are members of a cluster."""
    return hosts & {*draft.peers, *draft.addresses} | _find_reachable(draft.processes, hosts)


def _has_known_hosts(draft: Draft) -> bool:
    return bool(
        drop_local(draft.peers + draft.addresses)
        or any(any(_list_host_patterns(process)) for process in draft.processes)
    )


def _use_the_only(members: list[Draft], found: list[Draft]) -> None:
    """Make the nearest of some clusters the coordinator, unless there are several or it is too small."""
    first, remote = members[0], drop_local(members[0].endpoints)
    near = first.document.nearest([cluster.document for cluster in found])
    if len(found) > 1 or not any(_hosts_of(cluster, remote) for cluster in found):
        found = [cluster for cluster in found if cluster.document in near]
    if len(found) != 1:
        return
    is_too_small = len(remote) > (found[0].members or len(remote)) and remote != _hosts_of(found[0], remote)
    for member in members:
        member.uses = None if is_too_small else found[0]


def guess_servers(draft: Draft) -> list[Count] | None:
    """Return what the endpoints suggest about the size of the coordinator, or None if there is none."""
    kinds = _COORDINATORS.get((draft.system, draft.variant))
    if kinds is None:
        return None
    # One endpoint may be a load balancer, and that of Consul is an agent.
    is_list = len(draft.endpoints) > 1 and all(draft.endpoints) and kinds != ("consul",)
    return [Count(len(draft.endpoints), "guess", draft.location)] if is_list else []


def shared_machines(draft: Draft, candidates: int, servers: int) -> Count:
    """Return how many machines run both a candidate and a server of the coordinator, or a sentinel."""
    most, used = min(candidates, servers), draft.uses
    if used and servers > 1 and _is_one_service(draft) and _is_one_service(used):
        return Count(most, "guess")  # the same Compose file is started on each machine
    found = draft.shared_machines or (used and count_shared_pods(draft.processes, used.processes))
    if found:
        return Count(min(found.number, most), found.source)
    # The endpoint of Consul is an agent, which every machine has.
    endpoints = [] if draft.variant in ("consul", "vault") else draft.endpoints
    own, theirs = drop_local(draft.addresses), drop_local([*draft.peers, *endpoints])
    if used and not own & theirs:
        theirs = drop_local(used.peers) or drop_local(used.addresses) or theirs
    both = own & theirs
    if len(theirs) >= servers:
        most = min(most, candidates - len(own - theirs))
    if len(both) >= most:
        return Count(min(len(both), candidates, servers), "peers")
    is_beside = theirs and any(map(_LOCAL.fullmatch, endpoints))
    return Count(most if both or is_beside else 0, "guess")


def count_shared_pods(ones: list[ConfiguredProcess], others: list[ConfiguredProcess]) -> Count | None:
    """Return how many pods have a process of both lists, or None unless all are containers."""
    if not (ones and others and all(process.image or process.volumes for process in ones + others)):
        return None
    both = [
        process
        for process in ones
        if process.workload and any(process.workload is other.workload for other in others)
    ]
    number = count_running(both) if both else 0
    return None if number is None else Count(number, "workload")


def drop_local(hosts: Iterable[str]) -> set[str]:
    """Return the hosts that name a particular machine."""
    return {host for host in hosts if host and not _LOCAL.fullmatch(host)}


def _find_reachable(processes: list[ConfiguredProcess], hosts: Iterable[str]) -> set[str]:
    """Return those of some hosts that lead to one of the processes."""
    remote = drop_local(hosts)
    pattern = (
        "|".join(name for process in processes for name in _list_host_patterns(process)) if remote else ""
    )
    return {host for host in remote if re.fullmatch(pattern, host, re.IGNORECASE)}


def _list_host_patterns(process: ConfiguredProcess) -> Iterator[str]:
    """Yield patterns for the hosts under which the other containers of a deployment reach a process."""
    if workload := process.workload:
        metadata = workload.owner["metadata"]
        domain = rf"(\.{re.escape(metadata['namespace'].text) or '[^.]+'}(\.svc(\..*)?)?)?"
        pod = rf"{re.escape(metadata['name'].text)}(-[0-9]+)?"
        yield pod
        yield from (rf"({pod}\.)?{re.escape(name)}{domain}" for name in workload.services)
    elif service := process.document.root["services"][process.name]:
        networks = service["networks"].keys.values()
        names = [
            service["hostname"],
            service["container_name"],
            *(network["ipv4_address"] for network in networks),
        ]
        names += [alias for network in networks for alias in network["aliases"].items]
        yield from (re.escape(name) for name in (process.name, *(node.text for node in names)) if name)
