"""The known bugs of the Go libraries. To add one, write its scenario and an entry, and run `--record`."""

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from validation.bugs import symptoms
from validation.conformance.combinations import LIBRARIES, Library


@dataclass(frozen=True)
class Bug:
    """A bug that upstream has fixed.

    Attributes:
        name: The name of its scenario, which selects the last release with the bug.
        title: What goes wrong, in a few words.
        description: What goes wrong, in two sentences.
        upstream: A sentence with links to the change, in Markdown.
        symptom: Returns whether a run shows the bug.
        fixed: The next release that is available, which does not have it.
        introduced: If it was run, the release before the bug and the first one with it.
        seeds: The number of runs with each release.
    """

    name: str
    title: str
    description: str
    upstream: str
    symptom: Callable[[symptoms.History], bool]
    fixed: str
    introduced: tuple[str, ...] = ()
    seeds: int = 10

    @property
    def path(self) -> Path:
        """The file of its scenario."""
        return Path(__file__).parent / "scenarios" / f"{self.name}.yaml"

    @property
    def scenario(self) -> Any:
        """The keys of its scenario."""
        return yaml.safe_load(self.path.read_text("utf-8"))

    @property
    def affected(self) -> str:
        """The last release with the bug."""
        return str(self.scenario["protocol"]["version"])

    @property
    def library(self) -> Library:
        """The library that has it."""
        program = self.scenario["protocol"]["name"].partition(":")[2]
        return next(library for library in LIBRARIES if library.program == program)


def _pull(repository: str, number: int) -> str:
    return f"[{repository} #{number}](https://github.com/{repository}/pull/{number})"


BUGS = (
    Bug(
        "client-go-releases-successor",
        "An old leader releases its successor's Lease",
        "With ReleaseOnCancel, a leader that has missed its renew deadline reads the Lease again, but "
        "decides from its cached record that it still holds it, and clears it. If another replica acquires "
        "the Lease before the successor renews it, both lead until the successor's renew deadline.",
        f"Introduced by {_pull('kubernetes/kubernetes', 132849)}, and fixed in [`tryRelease` of v0.38.0]"
        "(https://github.com/kubernetes/client-go/blob/v0.38.0/tools/leaderelection/leaderelection.go).",
        symptoms.two_successors,
        "v0.38.0",
        introduced=("v0.33.13", "v0.34.0"),
        seeds=30,
    ),
    Bug(
        "client-go-release-conflicts",
        "The release fails after SIGTERM during a renewal",
        "SIGTERM cancels a renewal that the API server still executes, so the release carries an old "
        "resourceVersion and is refused. The successor then waits for the Lease to expire, as after a crash.",
        f"Fixed by {_pull('kubernetes/kubernetes', 132849)}, which reads the Lease first. Since v0.37.0 a "
        "conflict is also retried, which this scenario does not need.",
        symptoms.waits_for_expiry,
        "v0.34.0",
        seeds=30,
    ),
    Bug(
        "etcd-pre-vote-deadlock",
        "With pre-vote, a healthy majority never elects a leader",
        "A node that has missed elections grants a pre-vote under its own old term, so the candidate "
        "discards the answer. A pre-vote does not raise its term either, so the two never agree.",
        f"Fixed by {_pull('etcd-io/etcd', 8288)}. It affected users of the library who enabled PreVote, "
        "which the etcd 3.2 server did not.",
        symptoms.never_elects,
        "v3.3.0",
    ),
    Bug(
        "etcd-dead-leaders-lease",
        "A pre-candidate keeps honouring a dead leader",
        "With PreVote and CheckQuorum, a node that times out does not forget its leader, so it ignores "
        "pre-votes for an election timeout after each attempt of its own. If its randomised timeout is no "
        "longer than that, it ignores them for ever.",
        f"Fixed by {_pull('etcd-io/etcd', 8334)}, and in 3.3 by {_pull('etcd-io/etcd', 10570)}. We could not "
        "download v3.3.14 as a module; the fix is all that differs in its neighbours' `raft.go`.",
        symptoms.no_successor,
        "v3.3.15",
        seeds=30,
    ),
    Bug(
        "hashicorp-pre-vote-starves",
        "Pre-votes keep the only electable node from campaigning",
        "Granting a pre-vote counts as contact with a leader. Nodes that cannot win therefore keep "
        "postponing the election timeout of the one node that could.",
        f"Fixed by {_pull('hashicorp/raft', 609)}, which calls the bug theoretical and gives unequal "
        "timeouts as an example. Here all nodes have the default timeouts.",
        symptoms.elects_late,
        "v1.7.1",
    ),
    Bug(
        "hashicorp-follower-deposes",
        "A restarted follower deposes the leader",
        "The leader's heartbeats to a dead follower back off to about 10 s. When the follower returns, it "
        "hears nothing and campaigns, and its higher term makes the leader step down.",
        f"Fixed by {_pull('hashicorp/raft', 494)}.",
        symptoms.deposed_on_return,
        "v1.3.10",
    ),
    Bug(
        "hashicorp-nonvoter-campaigns",
        "A non-voter campaigns and deposes the leader",
        "A non-voter that does not know its configuration to be committed becomes a candidate when it "
        "times out. Its term rises while it is partitioned, and makes the leader step down afterwards.",
        f"Fixed by {_pull('hashicorp/raft', 483)}, which reaches this state by a membership change. Here the "
        "non-voter is part of the initial configuration.",
        symptoms.deposed_on_return,
        "v1.3.3",
    ),
    Bug(
        "hashicorp-nonvoter-transfer",
        "The leadership is transferred to a non-voter",
        "LeadershipTransfer picks the follower with the longest log, even if it has no vote. That node "
        "campaigns and wins, and leadersim does not count it as a leader that serves.",
        f"Fixed by {_pull('hashicorp/raft', 398)}. The tags v1.1.3 and v1.1.4 are younger than v1.2.0.",
        symptoms.nonvoter_leads,
        "v1.2.0",
    ),
    Bug(
        "hashicorp-nonvoter-lease",
        "A non-voter keeps a partitioned leader in office",
        "The leader counts non-voters when it checks that it still reaches a quorum. If it is partitioned "
        "together with one, it never steps down, although it can commit nothing.",
        f"Fixed by {_pull('hashicorp/raft', 308)}.",
        symptoms.never_steps_down,
        "v1.1.1",
    ),
)
