"""`leadersim.check`: read configuration files, measure each election, and judge it."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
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
    Finding,
    Paragraph,
    Severity,
    html,
    markdown,
    say,
    terminal,
)
from analysis.verdict import decide
from leadersim._arguments import checked
from leadersim._checking import formats, replays, screen
from leadersim._checking.assessment import Assessment, Detail, assess, lint, removed, unapplied
from leadersim._checking.deployment import Deployment, deployment_of
from leadersim._checking.election import Configuration, Diagnostic, Options
from leadersim._checking.measurements import HARMS, Measurement
from leadersim._checking.project import snippet
from leadersim._checking.readers import read
from leadersim._checking.runner import Runner
from leadersim._checking.systems.database import WITHOUT_LAG, Database
from protocols.api import SECOND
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

    _files: Configuration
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
        files = replace(files, diagnostics=(*files.diagnostics, *unapplied(files, linted)))
        if not before:
            return cls(files, linted, None, detail)
        old = read(before, options, project, may_be_empty=True)
        metrics = old.metrics or files.metrics
        earlier = [deployment_of(each, metrics) for each in old.elections if each.status == "ok"]
        unreadable = (each for each in old.diagnostics if each.code in UNREADABLE)
        diagnostics = (*files.diagnostics, *unreadable, *removed(linted, earlier))
        return cls(replace(files, diagnostics=diagnostics), linted, earlier, detail)

    def _simulated(self, runner: Runner) -> Check:
        """Return it with its figures, and the verdicts on its requirements."""
        return replace(
            self, _assessments=tuple(assess(runner, self._assessments, self._earlier, self._detail))
        )

    @property
    def _diagnostics(self) -> list[Diagnostic]:
        """The findings that the user does not ignore, in the order of the files."""
        found = [each for each in self._files.diagnostics if each.code not in self._files.options.ignore]
        found += [each for assessment in self._assessments for each in assessment.reported]
        return list({repr(each): each for each in found}.values())  # several overlays may share a line

    @property
    def findings(self) -> list[Finding]:
        """The findings that the project file does not ignore. The `place` has the file, line and election."""
        return [each.finding for each in self._diagnostics]

    @property
    def status(self) -> str:
        """The verdict, which is the first of these that applies.

        "error": a file or a value cannot be read. "fail": a finding is an error, such as an unmet
        requirement. "inconclusive": a requirement found no election, or rests on a guess or on what was not
        simulated. "pass".
        """
        if any(each.code in UNREADABLE for each in self.findings):
            return "error"
        requirements = [ok for each in self._assessments for ok in each.verdicts.values()]
        # Without findings, the search for mistakes has passed, even if the files have no election.
        of_findings = [each.verdict for each in self.findings] or ["pass"]
        return decide([*of_findings, *requirements])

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
            (each.election.name, name, *figure[:2], bool(each.deployment.guesses_behind(name)))
            for each in self._assessments
            if each.deployment and each.measured
            for name, figure in each.measured.figures.items()
        ]
        return pd.DataFrame(rows, columns=["election", "figure", "value", "censored", "guessed"])

    def as_dict(self) -> dict[str, Any]:
        """Return what `--json` prints: `status`, `findings`, `elections`, and the lines to `paste`."""
        findings = [
            each.finding.as_dict()
            | {"file": each.location.file, "line": each.location.line, "election": each.election}
            for each in self._diagnostics
        ]
        elections = list(map(_election_as_dict, self._assessments))
        return {"status": self.status, "findings": findings, "elections": elections, "paste": self._snippet()}

    def as_sarif(self) -> dict[str, Any]:
        """Return the findings as a log in SARIF 2.1.0, as JSON values."""
        return formats.sarif(self._diagnostics)

    def as_markdown(self) -> str:
        """Return what `print` shows as Markdown, for a pull request."""
        return "\n".join(map(markdown.render, [self._overview(), *(answer for answer, _ in self._screens())]))

    def as_html(self) -> str:
        """Return what `print` shows as a self-contained HTML page, with a chart of the failover times."""
        return html.page([self._overview()], list(self._with_charts()))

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
        wanted = [
            (each.election, d.missing) for each in self._assessments for d in each.reported if d.missing
        ]
        return snippet(wanted)

    def _screens(self) -> Iterator[tuple[Answer, Assessment]]:
        return screen.screens(() if self._detail == "findings" else self._assessments)

    def _with_charts(self) -> Iterator[Answer]:
        from leadersim._checking.chart import charts  # imported late: it needs matplotlib

        for answer, found in self._screens():
            plots = charts({"now": found.measured, "before": found.before, "proposed": found.proposal})
            yield replace(answer, figures=[*answer.figures, *plots])

    def _ending(self) -> Answer:
        """Return the lines to paste, and the verdict."""
        blocks: list[Block] = []
        if lines := self._snippet():
            blocks = [Paragraph(say("check-paste", file=self._files.project)), Code(lines)]
        counts = Counter(each.severity for each in self.findings)
        verdicts = [ok for each in self._assessments for ok in each.verdicts.values()]
        elections = sum(each.election.status not in ("disabled", "skipped") for each in self._assessments)
        sentences = [
            say(
                "check-counts",
                elections=elections,
                errors=counts[Severity.ERROR],
                warnings=counts[Severity.WARNING],
            )
        ]
        if skipped := sum(each.code == "workload-skipped" for each in self.findings):
            sentences.append(say("check-skipped", count=skipped))
        if verdicts:
            met, unmet, unknown = map(verdicts.count, (True, False, None))
            sentences.append(say("check-verdicts", met=met, unmet=unmet, unknown=unknown))
        elif self._files.options.require:
            sentences.append(say("check-nothing-required"))
        found = [*self._files.diagnostics, *(d for each in self._assessments for d in each.diagnostics)]
        if ignored := len({*map(repr, found)}) - len(self._diagnostics):
            sentences.append(say("check-ignored", count=ignored))
        if self.status == "inconclusive":
            titles = dict.fromkeys(each.title for each in self.findings if each.verdict == "inconclusive")
            sentences.append(say("check-undecided-because", titles=list(titles)))
        status = self.status if self.status in LABELS else "fail"
        return Answer(
            blocks=blocks,
            conclusion=Conclusion(status, LABELS.get(self.status, "ERROR"), " ".join(sentences)),
        )

    def _overview(self) -> Answer:
        return replace(self._ending(), title="leadersim check", findings=self.findings)

    def _after_findings(self, look: terminal.Look | None = None) -> str:
        """Return what a terminal shows below the findings."""
        answers = [*(answer for answer, _ in self._screens()), self._ending()]
        text = "\n".join(terminal.render(answer, look) for answer in answers)
        return f"\n{text}" if self._diagnostics else text

    def __repr__(self) -> str:
        return formats.lines(self._diagnostics) + self._after_findings().rstrip("\n")

    def _repr_html_(self) -> str:
        return "\n".join(map(html.card, [self._overview(), *(answer for answer, _ in self._screens())]))


def _election_as_dict(found: Assessment) -> dict[str, Any]:
    election, deployment = found.election, found.deployment
    values = {
        "system": election.system,
        "name": election.name,
        "location": str(election.location),
        "status": election.status,
        "requirements": [{"requirement": str(each), "ok": ok} for each, ok in found.verdicts.items()],
    }
    if deployment is None:
        return values
    return {
        **values,
        "members": deployment.system.members,
        "settings": {
            key: {"name": each.name, "value": each.text(), "origin": each.origin, "source": each.source}
            for key, each in deployment.settings.items()
        },
        "guessed": list(deployment.guessed),
        "text": {"assumed": list(deployment.assumed), "notes": list(deployment.notes)},
        **_measurement_as_dict(deployment, found.measured or Measurement(deployment.system)),
        "recommended": found.recommended or None,
        "before": found.before and _measurement_as_dict(deployment, found.before),
        "alternatives": {
            name: {"changes": deployment.changes(each.system), **_measurement_as_dict(deployment, each)}
            for name, each in found.alternatives.items()
        },
    }


def _measurement_as_dict(deployment: Deployment, measured: Measurement) -> dict[str, Any]:
    faults, limits = [], dict[str, Any]()
    for case, sample in measured.samples.items():
        measures: Sequence[str] = ["failover"]
        if isinstance(measured.system, Database):
            measures = ["outage"] if case.fault in WITHOUT_LAG else HARMS
        faults.append({
            "fault": case.fault,
            "size": case.size / SECOND or None,
            "runs": len(sample.outcomes),
            "demoted": sum(each.is_demoted for each in sample.outcomes),
            "replaced": sum(each.is_replaced for each in sample.outcomes),
            **{measure: sample.distribution(measure).as_dict() for measure in measures},
        })  # fmt: skip
    for (fault, kind), (size, beyond, number) in measured.limits.items():
        unit = 100 if fault == "clock_drift" else SECOND
        limits.setdefault(fault, {})[kind] = {
            "held_at": size / unit if size or kind != "always" else None,
            "crossed_at": None if number is None else beyond / unit,
        }
    figures = {
        name: {
            "value": each.value,
            "censored": each.censored,
            "guessed": list(deployment.guesses_behind(name)),
        }
        for name, each in measured.figures.items()
    }
    return {"figures": figures, "faults": faults, "limits": limits}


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
    with closing(Runner(jobs)) as runner:
        return Check._of(files, before, options, project, detail)._simulated(runner)
