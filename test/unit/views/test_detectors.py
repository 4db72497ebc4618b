"""Tests of deriving each detector's state from the diagnostics of its node."""

from __future__ import annotations

from dataclasses import replace
import io

import pytest
from rich.console import Console
from swarm_testing.pictured import look
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.inference.node import detector_status
from swarm_consensus.views.detectors import DetectorRow, Detectors, DetectorState, StageStatus
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.top.report import render

NODE = '/r1/inference_node'
COUNTS = {'model': '/m/yolo.onnx', 'topic': '/r1/image', 'received': '9', 'published': '9'}
VALUES = COUNTS | {'rate_hz': '12.5', 'result_age_s': '0.1', 'last_detections': 'cat 0.90'}
WORKING = StageStatus(NODE, 'detection', 'r1', 0, '12 pictures', VALUES)
UNUSED = COUNTS | {'published': '0'}


def rows(*statuses: StageStatus, later_s: float = 0.5) -> tuple[DetectorRow, ...]:
    detectors = Detectors()
    for status in statuses:
        detectors.add(status, 100.0)
    return detectors.rows({'r1': '/r1'}, 100.0 + later_s)


def test_a_working_detector_shows_its_rate_and_detections():
    state = DetectorState.WORKING
    row = DetectorRow(
        'r1', 'inference_node', 'yolo.onnx', '/r1/image', state, '', 12.5, 'cat 0.90', None, 1
    )
    assert rows(WORKING) == (row,)
    assert rows(replace(WORKING, values=VALUES | {'rate_hz': 'nan'}))[0].rate_hz is None


@pytest.mark.parametrize(
    ('changes', 'state', 'problem'),
    [
        ({'level': 3, 'message': 'no frame on /r1/image'}, 'not working', 'no frame on /r1/image'),
        ({'level': 1, 'message': 'runs on the CPU'}, 'warning', 'runs on the CPU'),
        ({'values': UNUSED | {'received': '0'}}, 'waiting', 'no frame on /r1/image yet'),
        ({'values': UNUSED}, 'waiting', 'no result for /r1/image yet'),
        ({'values': VALUES | {'result_age_s': '9'}}, 'waiting', 'no result for /r1/image for 9 s'),
        ({'values': VALUES | {'result_age_s': '8', 'rate_hz': '0.1'}}, 'working', ''),
    ],
)
def test_detector_state_includes_the_failure_reason(changes, state, problem):
    (row,) = rows(replace(WORKING, **changes))
    assert (row.state.value, row.problem) == (state, problem)


def test_metrics_of_a_silent_node_are_not_shown_as_current():
    (row,) = rows(WORKING, later_s=20.0)
    assert (row.state, row.rate_hz, row.old_s) == (DetectorState.FAILED, None, 20.1)
    assert row.problem.startswith('no status on /diagnostics for 20 s')


def test_localization_and_tracking_problems_are_shown_with_their_detector():
    (row,) = rows(
        WORKING,
        StageStatus(NODE, 'places', 'r1', 2, 'no depth', {}),
        StageStatus('/r1/other', 'places', 'r1', 2, 'of another detector', {}),
        StageStatus('/r1/consensus_node', 'tracks', 'r1', 1, 'no map', {}),
    )
    assert (row.state, row.problem) == (DetectorState.WARNING, 'places: no depth; tracks: no map')


def test_a_robot_of_the_same_name_in_another_namespace_is_left_out():
    assert rows(replace(WORKING, node='/r10/inference_node')) == ()


def test_a_failed_detector_raises_an_alarm_and_is_shown_first_among_many():
    swarm, picture = VirtualSwarm(1), Picture()
    swarm.elect()
    swarm.run(2.0)
    look(swarm, picture)
    many = [replace(WORKING, node=f'/r1/camera_{number}') for number in range(11)]
    found = rows(*many, replace(WORKING, level=3, message='no frame on /r1/image\x1b'))
    snapshot = picture.look(swarm.world.now_ns, detectors=found)
    assert snapshot.alarms == ('r1: detector: no frame on /r1/image\x1b',)
    file = io.StringIO()
    Console(file=file, width=140).print(render(snapshot))
    _, failed, working, *_ = file.getvalue().partition('the worst 10 of 12')[2].splitlines()[1:]
    assert 'not working' in failed and 'no frame on /r1/image' in failed and '\x1b' not in failed
    assert working.split() == ['r1/camera_0', 'yolo.onnx', 'working', '12.5', 'cat', '0.90']


def test_the_node_reports_its_rate_and_newest_result(monkeypatch):
    times_s = iter([10.0, 10.25, 10.5, 12.5])
    recent = detector_status.RecentResults()
    assert recent.diagnostic_values() == {}
    with monkeypatch.context() as patch:
        patch.setattr(detector_status.time, 'monotonic', lambda: next(times_s))
        recent.add([], [])
        recent.add(['dog'], [0.5])
        recent.add(['sofa', 'cat', 'cat'], [0.7, 0.4, 0.99])
        values = recent.diagnostic_values()
    expected = {'rate_hz': '4', 'result_age_s': '2.0', 'last_detections': '2 cat 0.99, sofa 0.70'}
    assert values == expected
    assert detector_status.summary([], []) == 'nothing'
    assert detector_status.summary('abcdefghij', [0.5] * 10).endswith('h 0.50, 2 more labels')
