"""What programs read: findings as lines, and elections as JSON."""

from collections.abc import Sequence
from typing import Any

from analysis.render import Answer, Code, terminal
from leadersim._addons.check.assessment import Assessment
from leadersim._addons.check.election import FileFinding, FileSetting
from leadersim._addons.check.measurements import CaseSample, Measurement
from leadersim._addons.check.systems.base import IMPACTS, System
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
    sizes = {key: size.value for key, size in election.sizes.items()}
    settings = {key: _setting_as_dict(setting) for key, setting in deployment.settings.items()}
    alternatives = {}
    for name, other in found.alternatives.items():
        alternatives[name] = {"changes": deployment.changes(other.system), **_measurement_as_dict(other)}
    return {
        **values,
        **sizes,
        "running": election.running,
        "settings": settings,
        "text": {"assumed": list(deployment.assumed), "notes": list(deployment.notes)},
        **_measurement_as_dict(found.measured or Measurement(deployment.system)),
        "recommended": found.recommended or None,
        "alternatives": alternatives,
    }


def _setting_as_dict(setting: FileSetting) -> dict[str, object]:
    return {
        "name": setting.name,
        "value": setting.text(),
        "origin": setting.origin,
        "source": setting.source,
        "location": setting.location and str(setting.location),
    }


def _measurement_as_dict(measured: Measurement) -> dict[str, object]:
    figures = {}
    for name, figure in measured.figures.items():
        figures[str(name)] = {"value": figure.value, "censored": figure.censored}
    faults = [_sample_as_dict(measured.system, sample) for sample in measured.samples.values()]
    limits: dict[str, dict[str, object]] = {}
    for (fault, kind), (size, beyond, number, _) in measured.limits.items():
        unit = 100 if fault == "clock_drift" else SECOND
        never_held = kind == "always" and not size  # even the largest fault was survived
        limits.setdefault(fault, {})[kind] = {
            "held_at": None if never_held else size / unit,
            "crossed_at": None if number is None else beyond / unit,
        }
    return {"figures": figures, "faults": faults, "limits": limits}


def _sample_as_dict(system: System, sample: CaseSample) -> dict[str, object]:
    fault, size = sample.case
    measures: Sequence[str] = ["failover"]
    if isinstance(system, DatabaseSystem):
        measures = ["outage"] if fault in WITHOUT_LAG else IMPACTS
    return {
        "fault": fault,
        "size": size / SECOND or None,
        "runs": sample.runs,
        "demoted": sample.demoted,
        "replaced": sample.replaced,
        **{measure: sample.distribution(measure).as_dict() for measure in measures},
    }
