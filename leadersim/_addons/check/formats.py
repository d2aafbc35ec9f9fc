"""What programs read: findings as lines, and elections as JSON."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from analysis.render import Answer, Code, terminal
from leadersim._addons.check.assessment import Assessment
from leadersim._addons.check.election import FileFinding
from leadersim._addons.check.measurements import Measurement
from leadersim._addons.check.systems.base import HARMS
from leadersim._addons.check.systems.database import WITHOUT_LAG, DatabaseSystem
from protocols.api import SECOND
from sim.escaping import escape


def _message(finding: FileFinding) -> str:
    """Return the name of the election, if there is one, and the sentences."""
    name = finding.location.short_name(finding.election) if finding.shows_election else ""
    return f"{name}: {finding.text}".removeprefix(": ")


def lines(findings: Sequence[FileFinding], look: terminal.OutputCapabilities | None = None) -> str:
    """Return a line for each finding, in the form that editors can follow. Only a terminal wraps it."""
    texts = [
        f"{finding.location}: {finding.severity} [{finding.code}] {_message(finding)}" for finding in findings
    ]
    return terminal.render(Answer(blocks=[Code("\n".join(map(escape, texts)))]), look)


def election_as_dict(found: Assessment) -> dict[str, Any]:
    """Return an election with its settings, verdicts and figures, as JSON values."""
    election = found.election
    deployment = found.deployment
    values = {
        "system": election.system,
        "name": election.name,
        "location": str(election.location),
        "status": election.status,
        "requirements": [
            {"requirement": str(requirement), "ok": ok} for requirement, ok in found.verdicts.items()
        ],
    }
    if deployment is None:
        return values
    return {
        **values,
        **{key: size.value for key, size in election.sizes.items()},
        "running": election.members - election.absent,
        "settings": {
            key: {
                "name": setting.name,
                "value": setting.text(),
                "origin": setting.origin,
                "source": setting.source,
                "location": setting.location and str(setting.location),
            }
            for key, setting in deployment.settings.items()
        },
        "text": {"assumed": list(deployment.assumed), "notes": list(deployment.notes)},
        **_measurement_as_dict(found.measured or Measurement(deployment.system)),
        "recommended": found.recommended or None,
        "alternatives": {
            name: {
                "changes": deployment.changes(alternative.system),
                **_measurement_as_dict(alternative),
            }
            for name, alternative in found.alternatives.items()
        },
    }


def _measurement_as_dict(measured: Measurement) -> dict[str, Any]:
    faults = []
    limits = dict[str, Any]()
    for case, sample in measured.samples.items():
        measures: Sequence[str] = ["failover"]
        if isinstance(measured.system, DatabaseSystem):
            measures = ["outage"] if case.fault in WITHOUT_LAG else HARMS
        faults.append({
            "fault": case.fault,
            "size": case.size / SECOND or None,
            "runs": len(sample.outcomes),
            "demoted": sum(outcome.is_demoted for outcome in sample.outcomes),
            "replaced": sum(outcome.is_replaced for outcome in sample.outcomes),
            **{measure: sample.distribution(measure).as_dict() for measure in measures},
        })  # fmt: skip
    for (fault, kind), (size, beyond, number, _) in measured.limits.items():
        unit = 100 if fault == "clock_drift" else SECOND
        limits.setdefault(fault, {})[kind] = {
            "held_at": size / unit if size or kind != "always" else None,
            "crossed_at": None if number is None else beyond / unit,
        }
    figures = {
        str(name): {"value": figure.value, "censored": figure.censored}
        for name, figure in measured.figures.items()
    }
    return {"figures": figures, "faults": faults, "limits": limits}
