"""Status of inference_node on /diagnostics: level, message and values."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import fields, replace
import math

from diagnostic_msgs.msg import DiagnosticStatus, KeyValue

from swarm_consensus.core.base.values import value
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.nodes import failed_detector_finding, node_problem_finding
from swarm_consensus.inference.finding_kinds import PROVIDER_FALLBACK
from swarm_consensus.inference.node.model_adoption import AdoptionCounters
from swarm_consensus.inference.node.statistics import Counters, DurationWindow, Quantiles
from swarm_consensus.inference.session import ModelInfo


@value
class InferenceReport:
    """
    The state of an inference_node at one moment.

    :param latency: time from the sensor stamp to publication.
    :param preprocess: time to convert a message to the model input.
    :param run: run time of the model.
    :param since_frame: seconds since the last frame or since activation.
    :param input_timeout: warning threshold for `since_frame` and `busy_s`, in s; 0 disables it.
    :param unit: name of the output published per frame.
    :param trouble: output omitted since the last report, with the reason; '' if none.
    :param output: statistics of the published output.
    :param rate_max: the node's own rate limit in Hz; 0 disables it.
    :param flow_rate: rate limit requested by consensus_node in Hz; 0 means no limit.
    :param last_error: error of the last unusable frame.
    :param busy_s: time spent on the current frame so far.
    :param dropping: why all frames are dropped on purpose; '' if they are not.
    :param missing: why frames do not arrive, if none or only a few do.
    :param blind: the finding about a camera that shows nothing, or that is shared.
    :param over_budget: the finding that the CPU budget makes the node too slow.
    """

    info: ModelInfo
    counters: Counters
    adoption: AdoptionCounters
    latency: DurationWindow
    preprocess: DurationWindow
    run: DurationWindow
    since_frame: float
    input_timeout: float
    topic: str
    unit: str
    trouble: str
    output: Mapping[str, str]
    rate_max: float
    flow_rate: float
    last_error: str
    busy_s: float
    dropping: str = ''
    missing: Finding | None = None
    blind: Finding | None = None
    over_budget: Finding | None = None


@value
class InferenceStatus:
    """A status without its values, and its findings: none, or one for each of its problems."""

    status: DiagnosticStatus
    findings: tuple[Finding, ...]


class Diagnostics:
    """
    Converts reports to statuses, whose level covers the time since the last report.

    :param node: name of the node with its namespace, without the leading slash.
    :param subject: of the node's beliefs; '' for a detector.
    """

    def __init__(self, node: str, robot: str, subject: str) -> None:
        self._node = node
        self._short_name = node.rpartition('/')[2]
        self._is_detector = not subject
        self._work = f'inference of {subject}' if subject else 'detection'
        self._robot = robot
        self._before = Counters()

    def status(self, report: InferenceReport) -> InferenceStatus:
        """Return the level, the message and the findings; `status_values` returns its values."""
        now = report.counters
        new = {
            field.name: getattr(now, field.name) - getattr(self._before, field.name)
            for field in fields(Counters)
        }
        self._before = replace(now)
        level, message = worst_level(report, new)
        # The camera's last images say nothing about a camera that sends none.
        blind = None if level == DiagnosticStatus.STALE else report.blind
        found = filter(None, (report.missing, blind, report.over_budget))
        findings = [*found, *fallback_findings(report.info)]
        texts = [finding.text for finding in findings]
        if level == DiagnosticStatus.OK and findings:
            level = DiagnosticStatus.WARN
            message = '; '.join(texts)
        elif level == DiagnosticStatus.ERROR and self._is_detector and message not in texts:
            findings.insert(0, failed_detector_finding(message))
        elif level != DiagnosticStatus.STALE and findings and message not in texts:
            # The views show the message of a status only if it has no findings.
            findings.insert(0, node_problem_finding(self._short_name, self._work, message))
            if level == DiagnosticStatus.WARN:
                message = '; '.join((*texts, message))
        name = f'{self._node}: {self._work}'
        status = DiagnosticStatus(level=level, name=name, message=message, hardware_id=self._robot)
        return InferenceStatus(status, tuple(findings))


def fallback_findings(info: ModelInfo) -> list[Finding]:
    """Return the finding about the wanted providers that a model does not use, if there are any."""
    if not info.fallback:
        return []
    fix = 'correct the cause and restart the node, or remove the provider from `providers`'
    return [PROVIDER_FALLBACK.finding(f'{info.fallback} (model {info.path.name})', fix)]


def status_values(report: InferenceReport) -> list[KeyValue]:
    """Return the values of a status."""
    return [KeyValue(key=key, value=value) for key, value in _values(report).items()]


def worst_level(report: InferenceReport, new: dict[str, int]) -> tuple[bytes, str]:
    """
    Return the most important level and its message, apart from the findings of the report.

    :param new: increase of each counter since the last report.
    """
    unusable = new['malformed'] + new['failed'] + new['non_finite'] + new['invalid']
    if unusable and not new['published']:
        return DiagnosticStatus.ERROR, f'no frame could be used: {report.last_error}'
    if unusable:
        return DiagnosticStatus.WARN, f'{unusable} frames not used: {report.last_error}'
    if report.input_timeout and report.busy_s > report.input_timeout:
        return DiagnosticStatus.WARN, f'the model has worked on one frame for {report.busy_s:.0f} s'
    if report.input_timeout and report.since_frame > report.input_timeout:
        return (
            DiagnosticStatus.STALE,
            f'no frame on {report.topic} for {report.since_frame:.0f} s',
        )
    if report.dropping:
        return DiagnosticStatus.ERROR, report.dropping
    warnings = [report.trouble, *report.info.warnings]
    if any(warnings):
        return DiagnosticStatus.WARN, '; '.join(filter(None, warnings))
    if not new['published'] and not new['received']:
        return DiagnosticStatus.OK, f'0 {report.unit}: no new frame on {report.topic}'
    return DiagnosticStatus.OK, f'{new["published"]} {report.unit}'


def _values(report: InferenceReport) -> dict[str, str]:
    values = {field.name: str(getattr(report.counters, field.name)) for field in fields(Counters)}
    for name in ('latency', 'preprocess', 'run'):
        quantiles = getattr(report, name).quantiles()
        for field in fields(Quantiles):
            seconds = getattr(quantiles, field.name)
            if not math.isnan(seconds):
                values[f'{name}_{field.name}_ms'] = f'{seconds * 1e3:.3f}'
    adoption = report.adoption
    values |= {
        'adopted': str(adoption.adopted),
        'refused': str(adoption.refused),
        'parameters_hash': adoption.parameters_hash,
        'refused_reason': adoption.last_reason,
    }
    if adoption.accuracy is not None:
        values['held_out_accuracy'] = f'{adoption.accuracy:.4f}'
    return values | {
        'model': str(report.info.path),
        'model_hash': report.info.sha256,
        'providers': ', '.join(report.info.providers),
        'fallback': report.info.fallback,
        'topic': report.topic,
        **report.output,
        'rate_max_hz': f'{report.rate_max:g}',
        'rate_max_of_budget_hz': f'{report.flow_rate:g}',
        'last_error': report.last_error,
    }
