"""`leadersim.check`: read configuration files, measure each election, and judge it."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from analysis.answers import (
    LABELS,
    Answer,
    Block,
    Code,
    Conclusion,
    Paragraph,
    Severity,
    html,
    markdown,
    terminal,
)
from analysis.formatting import counted, listed
from analysis.verdict import decide
from leadersim._arguments import checked
from leadersim._checking import formats, replays, screen
from leadersim._checking.assessment import Assessment, Detail, assess, lint, removed, unapplied
from leadersim._checking.deployment import Deployment, deployments_of
from leadersim._checking.election import FileFinding, Options, ParsedFiles
from leadersim._checking.project import snippet
from leadersim._checking.readers import read
from leadersim._checking.runner import ExperimentRunner
from sim.errors import UserError
from sim.files import write_text
from sim.schema.quantities import positive_duration
from sim.schema.yaml_document import to_yaml

if TYPE_CHECKING:
    import pandas as pd

Files = str | Path | Iterable[str | Path]

UNREADABLE = ("unreadable-file", "value-unresolved")
"""The codes of the findings that are about the input, and not about the system."""


@dataclass(frozen=True, repr=False)
class Check:
    """The findings and figures of the elections in some files. `print` shows them as the command does."""

    _files: ParsedFiles
    _assessments: Sequence[Assessment]
    _earlier: Sequence[Deployment] | None
    _detail: Detail

    @classmethod
    def _of(
        cls, paths: Any, before: Any, options: Options, project: str | Path | None, detail: Detail
    ) -> Check:
        """Read the files, and return the findings that need no simulation."""
        if before and detail == "findings":
            raise UserError("a comparison with earlier files shows figures, which this output leaves out")
        files = read(paths, options, project)
        linted = tuple(lint(files, options))
        files = replace(files, findings=(*files.findings, *unapplied(files, linted)))
        if not before:
            return cls(files, linted, None, detail)
        old = read(before, options, project, may_be_empty=True)
        earlier = list(filter(None, deployments_of(replace(old, metrics=old.metrics or files.metrics))))
        unreadable = (each for each in old.findings if each.code in UNREADABLE)
        findings = (*files.findings, *unreadable, *removed(linted, earlier))
        return cls(replace(files, findings=findings), linted, earlier, detail)

    def _simulate(self, runner: ExperimentRunner) -> None:
        """Add the figures, and the verdicts on the requirements."""
        assess(runner, self._assessments, self._earlier, self._detail)

    @property
    def findings(self) -> list[FileFinding]:
        """The findings that the project file does not ignore. The `place` has the file, line and election."""
        found = [each for each in self._files.findings if each.code not in self._files.options.ignore]
        found += [each for election in self._files.elections for each in election.reported]
        return list({repr(each): each for each in found}.values())  # several overlays may share a line

    @property
    def _verdicts(self) -> list[bool | None]:
        """Whether each election meets each of its requirements."""
        return [ok for each in self._assessments for ok in each.verdicts.values()]

    @property
    def status(self) -> str:
        """The verdict, which is the first of these that applies.

        "error": a file or a value cannot be read. "fail": a finding is an error, such as an unmet
        requirement. "inconclusive": a requirement found no election, or rests on a guess or on what was not
        simulated. "pass".
        """
        if any(each.code in UNREADABLE for each in self.findings):
            return "error"
        # Without findings, the search for mistakes has passed, even if the files have no election.
        of_findings = [each.verdict for each in self.findings] or ["pass"]
        return decide([*of_findings, *self._verdicts])

    @property
    def ok(self) -> bool:
        """Whether the status is "pass", with which the command exits with 0."""
        return self.status == "pass"

    def __bool__(self) -> bool:
        """Return `ok`, so that an `assert` cannot pass by mistake."""
        return self.ok

    @property
    def figures(self) -> pd.DataFrame:
        """One row for each figure that was measured: `election`, `figure`, `value`, `censored`, `guessed`.

        A value is in seconds, or for `lost_writes.*` in writes. A censored one is a lower bound.
        """
        import pandas as pd

        rows = [
            (each.election.name, str(name), *figure[:2], bool(each.deployment.guesses_behind(name)))
            for each in self._assessments
            if each.deployment and each.measured
            for name, figure in each.measured.figures.items()
        ]
        return pd.DataFrame(rows, columns=["election", "figure", "value", "censored", "guessed"])

    def as_dict(self) -> dict[str, Any]:
        """Return what `--json` prints: `status`, `findings`, `elections`, and the lines to `paste`."""
        return {
            "status": self.status,
            "findings": [each.as_dict() for each in self.findings],
            "elections": list(map(formats.election_as_dict, self._assessments)),
            "paste": self._snippet(),
        }

    def as_sarif(self) -> dict[str, Any]:
        """Return the findings as a log in SARIF 2.1.0, as JSON values."""
        return formats.sarif(self.findings)

    def as_markdown(self) -> str:
        """Return what `print` shows as Markdown, for a pull request."""
        return "\n".join(map(markdown.render, [self._overview(), *self._screens()]))

    def as_html(self) -> str:
        """Return what `print` shows as a self-contained HTML page, with a chart of the failover times."""
        return html.page([self._overview()], self._screens(with_charts=True))

    def save(self, out: str | Path) -> list[Path]:
        """Write the scenarios that replay the figures, and one for `year`, in a directory for each election.

        Args:
            out: The directory that receives them.

        Returns:
            The paths of the files.

        Raises:
            UserError: A file cannot be written.
        """
        paths = []
        simulated = [(each, each.measured) for each in self._assessments if each.measured]
        for number, (each, measured) in enumerate(simulated, start=1):
            name = re.sub("[^a-z0-9]+", "-", each.election.name.lower())[-60:]
            folder = Path(out, f"{number}-{name.strip('-')}") if len(simulated) > 1 else Path(out)
            scenarios = [*replays.scenarios(measured), replays.year(measured.system)]
            for prefix, other in {**each.alternatives, "proposed": each.proposal}.items():
                if other:
                    scenarios += [s | {"name": f"{prefix}-{s['name']}"} for s in replays.scenarios(other)]
            for values in scenarios:
                paths.append(folder / f"{values['name']}.yaml")
                write_text(paths[-1], to_yaml(values))
        return paths

    def _snippet(self) -> str:
        """Return the lines for the project file that answer the findings, or ""."""
        elections = self._files.elections
        return snippet([(each, f.missing) for each in elections for f in each.reported if f.missing])

    def _screens(self, with_charts: bool = False) -> list[Answer]:
        return [] if self._detail == "findings" else list(screen.screens(self._assessments, with_charts))

    def _ending(self) -> Answer:
        """Return the lines to paste, and the verdict."""
        blocks: list[Block] = []
        if lines := self._snippet():
            blocks = [
                Paragraph(f"To state what the files do not say, add this to {self._files.project}:"),
                Code(lines),
            ]
        counts = Counter(each.severity for each in self.findings)
        elections = sum(each.status not in ("disabled", "skipped") for each in self._files.elections)
        errors = counted(counts[Severity.ERROR], "error")
        warnings = counted(counts[Severity.WARNING], "warning")
        sentences = [f"Found {counted(elections, 'election')}, {errors} and {warnings}."]
        if skipped := sum(each.code == "workload-skipped" for each in self.findings):
            sentences.append(f"Skipped {counted(skipped, 'workload')}.")
        if self._verdicts:
            met, unmet, unknown = map(self._verdicts.count, (True, False, None))
            sentences.append(f"Requirements: {met} met, {unmet} not met, {unknown} unknown.")
        elif self._files.options.require:
            sentences.append("No requirement was checked.")
        found = [*self._files.findings, *(f for each in self._files.elections for f in each.findings)]
        if ignored := len({*map(repr, found)}) - len(self.findings):
            sentences.append(f"The project file ignores {counted(ignored, 'finding')}.")
        if self.status == "inconclusive":
            titles = dict.fromkeys(each.title for each in self.findings if each.verdict == "inconclusive")
            sentences.append(f"See the findings on {listed(list(titles))}.")
        status = self.status if self.status in LABELS else "fail"
        conclusion = Conclusion(status, LABELS.get(self.status, "ERROR"), " ".join(sentences))
        return Answer(blocks=blocks, conclusion=conclusion.qualified_by(self.findings))

    def _overview(self) -> Answer:
        return replace(self._ending(), title="leadersim check", findings=self.findings)

    def _after_findings(self, look: terminal.Look | None = None) -> str:
        """Return what a terminal shows below the findings."""
        answers = [*self._screens(), self._ending()]
        text = "\n".join(terminal.render(answer, look) for answer in answers)
        return f"\n{text}" if self.findings else text

    def __repr__(self) -> str:
        return formats.lines(self.findings) + self._after_findings().rstrip("\n")

    def _repr_html_(self) -> str:
        return "\n".join(map(html.card, [self._overview(), *self._screens()]))


@checked
def check(
    files: Files,
    *,
    require: str | Iterable[str] = (),
    before: Files = (),
    project: str | Path | None = None,
    detail: Detail = "summary",
    members: int | None = None,
    rtt: str | None = None,
    fsync: str | None = None,
    session_timeout: str | None = None,
    replicas: int | None = None,
    health_check: str | None = None,
    jobs: int | None = None,
) -> Check:
    """Find the mistakes in configuration files and measure their elections, like `leadersim check`.

    Most findings need no simulation. The figures come from a standard battery of faults with fixed seeds.
    They take a few seconds for each election, or up to a minute for a database, and are then cached.

    Args:
        files: Manifests or configuration files of a Kubernetes controller, etcd, ZooKeeper, Consul, Vault,
            Nomad, Patroni or Redis Sentinel, and scrapes of etcd's `/metrics`, or directories with them.
            "-" is standard input.
        require: Requirements such as "failover_time.p99 < 20s" or "survives.pause >= 5s". If one is not met,
            the result recommends timers.
        before: Earlier versions of the files, to compare with.
        project: The project file. The default is the nearest `.leadersim.yaml`.
        detail: What to measure beyond the requirements: "findings" for nothing, "summary" for the main
            figures of the elections without requirements, or "full" for every fault.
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
        The verdict. A file or an election that cannot be read is one of its `findings`, so that it does not
        hide the others.

    Raises:
        UserError: An argument or the project file is invalid, or no election has the figure of a requirement.

    Example:
        >>> import leadersim, pathlib, tempfile
        >>> with tempfile.TemporaryDirectory() as folder:
        ...     file = pathlib.Path(folder, "etcd.conf.yml")
        ...     _ = file.write_text("election-timeout: 400")
        ...     result = leadersim.check(file, require="failover_time.p99 < 5s")
        >>> result.status, result.findings[0].code
        ('fail', 'would-not-start')
    """
    durations = {"rtt": rtt, "fsync": fsync, "session_timeout": session_timeout, "health_check": health_check}
    given: dict[str, Any] = {name: positive_duration(text) for name, text in durations.items() if text}
    options = Options(members, replicas, require=tuple(require), **given)
    result = Check._of(files, before, options, project, detail)
    with closing(ExperimentRunner(jobs)) as runner:
        result._simulate(runner)
    return result
