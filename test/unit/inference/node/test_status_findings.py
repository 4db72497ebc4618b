"""A status of inference_node carries all its findings, and they hide no other problem."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

from diagnostic_msgs.msg import DiagnosticStatus
import pytest

from swarm_consensus.core.base.values import replace
from swarm_consensus.inference.finding_kinds import CAMERA_BLIND, FRAMES_LOST
from swarm_consensus.inference.node.diagnostics import Diagnostics, InferenceReport
from swarm_consensus.inference.node.model_adoption import AdoptionCounters
from swarm_consensus.inference.node.statistics import Counters, DurationWindow
from swarm_consensus.inference.node.status import FrameStatistics, InferenceStatusTopics

FALLBACK = 'running on CPUExecutionProvider: CUDAExecutionProvider failed in a run'
BLIND = CAMERA_BLIND.finding('the camera is dark')
LOST = FRAMES_LOST.finding('9 of 10 frames were lost')


def report(fallback: str = FALLBACK, **changes) -> InferenceReport:
    healthy = InferenceReport(
        info=SimpleNamespace(path=Path('m.onnx'), fallback=fallback, warnings=()),
        counters=Counters(),
        adoption=AdoptionCounters(),
        latency=DurationWindow(),
        preprocess=DurationWindow(),
        run=DurationWindow(),
        since_frame=0.0,
        input_timeout=5.0,
        topic='/r/image',
        unit='beliefs',
        trouble='',
        output={},
        rate_max=0.0,
        flow_rate=0.0,
        last_error='bad encoding',
        busy_s=0.0,
    )
    return replace(healthy, **changes)


@pytest.mark.parametrize(
    ('subject', 'changes', 'level', 'codes'),
    [
        ('sign', {'missing': LOST, 'blind': BLIND}, 'WARN', ['frames-lost', 'camera-blind']),
        ('sign', {'missing': LOST, 'blind': BLIND, 'since_frame': 9.0}, 'STALE', ['frames-lost']),
        ('', {'blind': BLIND, 'dropping': BLIND.text}, 'ERROR', ['camera-blind']),
        ('', {'trouble': '2 boxes not used'}, 'WARN', ['node-problem']),
        ('sign', {'counters': Counters(malformed=1)}, 'ERROR', ['node-problem']),
        ('', {'counters': Counters(malformed=1)}, 'ERROR', ['detector-failed']),
    ],
)
def test_fallback_is_reported_beside_each_other_problem(subject, changes, level, codes):
    result = Diagnostics('r/inference_node', 'r', subject).status(report(**changes))
    assert result.status.level == getattr(DiagnosticStatus, level)
    assert [each.code for each in result.findings] == [*codes, 'provider-fallback']


def test_provider_that_fails_in_a_later_run_is_logged_once():
    node = Mock(**{'get_fully_qualified_name.return_value': '/r/inference_node'})
    node.create_lifecycle_publisher().get_subscription_count.return_value = 0
    topics = InferenceStatusTopics(node, 'r', 'sign', FrameStatistics(node))
    for fallback in ('', FALLBACK, FALLBACK):
        topics.publish(report(fallback))
    (call,) = node.get_logger().warning.call_args_list
    assert call.args[0].startswith(f'{FALLBACK} (model m.onnx): ')
