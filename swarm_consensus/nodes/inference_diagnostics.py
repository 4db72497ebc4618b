"""What inference_node says of itself on /diagnostics: level, one sentence, and the numbers."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import fields, replace
import math

from diagnostic_msgs.msg import DiagnosticStatus, KeyValue

from swarm_consensus.inference.session import ModelInfo
from swarm_consensus.inference.statistics import Counters, Quantiles, Window
from swarm_consensus.nodes.model_adoption import AdoptionCounters
from swarm_consensus.protocols.values import value


@value
class Report:
    """
    The state of an inference_node at one moment.

    :param latency: stamp of the sensor data to publication.
    :param preprocess: from the message to the model's input.
    :param run: of the model.
    :param since_frame: time since the last frame came or the node was activated, s.
    :param input_timeout: `since_frame` beyond which to warn, s; 0: never.
    :param unit: what is published for each frame.
    :param trouble: what was left out of it since the last report, and why; '': nothing.
    :param output: numbers of what is published.
    :param rate_max: limit of our own, Hz; 0: none.
    :param flow_rate: limit that consensus_node asks for, Hz; 0: none.
    :param last_error: what was wrong with the last frame that could not be used.
    """

    info: ModelInfo
    counters: Counters
    adoption: AdoptionCounters
    latency: Window
    preprocess: Window
    run: Window
    since_frame: float
    input_timeout: float
    topic: str
    unit: str
    trouble: str
    output: Mapping[str, str]
    rate_max: float
    flow_rate: float
    last_error: str


class Diagnostics:
    """
    Turns reports into statuses; remembers the last one, as levels speak of what happened since.

    :param node: name of the node with its namespace, without the leading slash.
    :param work: what it does.
    """

    def __init__(self, node: str, robot: str, work: str) -> None:
        self._name = f'{node}: {work}'
        self._robot = robot
        self._before = Counters()

    def status(self, report: Report) -> DiagnosticStatus:
        """Return the level and the sentence; `numbers` has the values that go with them."""
        now = report.counters
        new = {
            field.name: getattr(now, field.name) - getattr(self._before, field.name)
            for field in fields(Counters)
        }
        self._before = replace(now)
        level, message = judge(report, new)
        return DiagnosticStatus(
            level=level, name=self._name, message=message, hardware_id=self._robot
        )


def numbers(report: Report) -> list[KeyValue]:
    """Return the values of a status."""
    return [KeyValue(key=key, value=value) for key, value in _values(report).items()]


def judge(report: Report, new: dict[str, int]) -> tuple[bytes, str]:
    """
    Find the level and the sentence that matter most.

    :param new: by how much each counter grew since the last report.
    """
    unusable = new['malformed'] + new['failed'] + new['non_finite'] + new['invalid']
    if unusable and not new['published']:
        return DiagnosticStatus.ERROR, f'no frame could be used: {report.last_error}'
    if unusable:
        return DiagnosticStatus.WARN, f'{unusable} frames not used: {report.last_error}'
    if new['lost'] > new['received']:
        return (
            DiagnosticStatus.WARN,
            f'{new["lost"]} of {new["lost"] + new["received"]} frames were lost on the way; large '
            'ones need a publisher that is reliable, with the parameter reliability at auto or '
            'reliable, or larger socket buffers',
        )
    if report.input_timeout and report.since_frame > report.input_timeout:
        return (
            DiagnosticStatus.STALE,
            f'no frame on {report.topic} for {report.since_frame:.0f} s',
        )
    # A fallback lasts, so other trouble must not hide it.
    warnings = [report.trouble, report.info.fallback, *report.info.warnings]
    if any(warnings):
        return DiagnosticStatus.WARN, '; '.join(filter(None, warnings))
    if not new['published'] and not new['received']:
        return DiagnosticStatus.OK, f'0 {report.unit}: no new frame on {report.topic}'
    return DiagnosticStatus.OK, f'{new["published"]} {report.unit}'


def _values(report: Report) -> dict[str, str]:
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
