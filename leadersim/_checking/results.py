"""`leadersim.check`: read configuration files, measure each election, and judge it."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, Any

from analysis.answers import html, markdown, terminal
from leadersim._arguments import checked
from leadersim._checking import screen
from leadersim._checking.assessment import Assessment
from leadersim._checking.judging import Options, assess
from leadersim._checking.measurements import Measurements
from sim.files import write_text
from sim.schema.yaml_document import to_yaml

if TYPE_CHECKING:
    import pandas as pd

Files = str | Path | Iterable[str | Path]

_RULE = f"\n{'-' * terminal.Look().width}\n\n"
"""The line between the screens of two elections."""


class Check:
    """The verdict on the elections in some configuration files. `print` shows it as the command does.

    Attributes:
        problems: One line for each file or election that could not be checked, with the fix.
        status: "error" if there are `problems`; otherwise "fail" if a requirement is not met, a program would
            not start or a cluster has no stable leader; otherwise "inconclusive" if a requirement depends on
            something that is not simulated; otherwise "pass".
    """

    def __init__(self, assessments: Sequence[Assessment], errors: Sequence[str]) -> None:
        self._assessments = assessments
        self._shown = [each for each in assessments if not each.is_problem]
        self.problems = [*errors, *(f"{e.where}: {e.obstacle}" for e in assessments if e.is_problem)]
        self.status = "pass"
        if self.problems:
            self.status = "error"
        elif any(each.fails for each in assessments):
            self.status = "fail"
        elif any(each.decidable != each.requirements for each in assessments):
            self.status = "inconclusive"

    def as_dict(self) -> dict[str, Any]:
        """Return what `--json` prints: `status`, `problems` and `elections`, with times in seconds."""
        elections = [each.as_dict() | {"headline": screen.headline(each)} for each in self._assessments]
        return {"status": self.status, "problems": self.problems, "elections": elections}

    @property
    def figures(self) -> pd.DataFrame:
        """One row for each figure of each election: `election`, `figure`, `seconds` and `censored`.

        For the figures `lost_writes.*`, the column `seconds` holds a number of writes.
        """
        import pandas as pd

        rows = [(e.where, name, *figure[:2]) for e in self._shown for name, figure in e.figures().items()]
        return pd.DataFrame(rows, columns=["election", "figure", "seconds", "censored"])

    def to_markdown(self) -> str:
        """Return the screens and the problems as Markdown, for a pull request."""
        return "\n".join(map(markdown.render, screen.answers(self._shown, self.problems)))

    def to_html(self) -> str:
        """Return the screens and the problems as a self-contained HTML page."""
        return html.page(screen.answers(self._shown, self.problems))

    def save(self, out: str | Path) -> list[Path]:
        """Write a scenario that replays each row, and one for `year`, into a directory for each election.

        Args:
            out: The directory that receives them.

        Returns:
            The paths of the files.

        Raises:
            UserError: A file cannot be written.
        """
        paths = []
        simulated = [each for each in self._shown if not each.obstacle]
        for number, each in enumerate(simulated, start=1):
            name = re.sub("[^a-z0-9]+", "-", (each.election.name or each.election.system).lower())[-60:]
            folder = Path(out, f"{number}-{name.strip('-')}") if len(simulated) > 1 else Path(out)
            for values in each.scenarios():
                paths.append(folder / f"{values['name']}.yaml")
                write_text(paths[-1], to_yaml(values))
        return paths

    def __str__(self) -> str:
        return _RULE.join(map(terminal.render, screen.screens(self._shown))).rstrip("\n")

    def __repr__(self) -> str:
        return "\n".join(filter(None, [str(self), *self.problems]))

    def _repr_html_(self) -> str:
        return "\n".join(map(html.card, screen.answers(self._shown, self.problems)))


@checked
def check(
    files: Files,
    *,
    require: str | Iterable[str] = (),
    before: Files = (),
    members: int | None = None,
    rtt: str | None = None,
    fsync: str | None = None,
    session_timeout: str | None = None,
    replicas: int | None = None,
    health_check: str | None = None,
    jobs: int | None = None,
) -> Check:
    """Measure the elections that configuration files describe, like the command `leadersim check`.

    Each election is put through a standard battery of faults, with fixed seeds. The result gives its failover
    time, the faults that its leader survives, and those that risk split brain. It takes 10 to 60 CPU seconds.
    For a database, it gives the outage and the lost writes of each fault. Patroni takes a few CPU minutes.

    Args:
        files: Manifests or configuration files of a Kubernetes controller, etcd, ZooKeeper, Consul, Vault,
            Nomad, Patroni or Redis Sentinel, and scrapes of etcd's `/metrics`. "-" is standard input.
        require: Requirements such as "failover_time.p99 < 20s" or "survives.pause >= 5s". If one is not met,
            the result recommends timers.
        before: Earlier versions of the files, to compare with.
        members: The number of replicas or voting servers, instead of that in the files.
        rtt: The round-trip time between nodes, such as "30ms". The default is the metrics' or 1 ms.
        fsync: The 99th percentile of the duration of an fsync. The default is the metrics' histogram or 8 ms.
        session_timeout: The session timeout that ZooKeeper's clients request. The default is Curator's 60 s.
        replicas: The number of Redis replicas, instead of that in the files. Sentinel's `members` are the
            sentinels.
        health_check: The interval at which the clients of Patroni or Sentinel ask for the primary, such as
            "3s". By default they stay with a primary as long as it confirms their writes.
        jobs: The number of processes. The default is one for each core.

    Returns:
        The verdict. A file or an election that cannot be read is one of its `problems`, so that it does not
        hide the others.

    Raises:
        UserError: An argument is invalid, or applies to none of the elections.

    Example:
        >>> import leadersim, pathlib, tempfile
        >>> with tempfile.TemporaryDirectory() as folder:
        ...     file = pathlib.Path(folder, "etcd.conf.yml")
        ...     _ = file.write_text("election-timeout: 400")
        ...     result = leadersim.check(file, require="failover_time.p99 < 5s")
        >>> result.status, result.as_dict()["elections"][0]["status"]
        ('fail', 'invalid')
    """
    options = Options(members, rtt, fsync, session_timeout, replicas, health_check)
    with closing(Measurements(jobs)) as measured:
        return Check(*assess(files, before, require, options, measured))  # type: ignore[arg-type]
