"""The views show the findings of a robot's other nodes, without their symptoms."""

from __future__ import annotations

from dataclasses import replace
import io

from rich.console import Console
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.health.finding import Finding, findings_to_text
from swarm_consensus.views.detectors import ERROR, OK, WARN
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.robot_reports import RobotReports
from swarm_consensus.views.top.report import render

NO_CAMERA = Finding('topic-no-publisher', '/r1/image: has no publisher', 'start the driver')
DETECTION = 'r1/front: detection'


def test_a_finding_lasts_until_its_status_is_ok_or_old() -> None:
    reports = RobotReports()
    reports.add_status(DETECTION, ERROR, 'no frame', {'findings': findings_to_text([NO_CAMERA])}, 0)
    assert reports.findings('/r1', 1) == [NO_CAMERA]
    assert reports.findings('/r10', 1) == reports.findings('/r1', 6) == []
    reports.add_status(DETECTION, OK, 'fine', {}, 1)
    assert reports.findings('/r1', 1) == []


def test_a_status_with_invalid_findings_is_shown_by_its_message() -> None:
    reports = RobotReports()
    reports.add_status('/r1/lidar: motor', WARN, 'too hot', {'findings': '['}, 0)
    reports.add_status('/r1/consensus_node: swarm old', WARN, 'no quorum', {}, 0)
    assert reports.findings('/r1', 0) == [Finding('node-problem', 'lidar: motor: too hot')]


def test_a_worker_held_by_a_fleet_stop_is_no_finding_unless_it_keeps_moving() -> None:
    reports = RobotReports()
    for stops, level, count in ((['r1:1#1'], WARN, 0), (['r1:1#1'], ERROR, 1), ([], WARN, 1)):
        reports.add_hold('/r1', stops, 'held', 0, has_gate=False)
        reports.add_status('/r1/nav_worker: worker', level, 'any text', {'task': ''}, 0)
        assert len(reports.findings('/r1', 0)) == count


def test_a_node_is_silent_only_while_other_diagnostics_arrive() -> None:
    reports = RobotReports()
    reports.add_status(DETECTION, OK, 'fine', {}, 0)
    reports.add_consensus('/r1/consensus_node', '', (), 1, 1)
    assert reports.findings('/r1', 9) == []
    reports.add_consensus('/r1/consensus_node', '', (), 9, 9)
    assert [each.code for each in reports.findings('/r1', 9)] == ['node-silent']


def test_the_cause_replaces_its_symptom_and_missing_diagnostics_are_named() -> None:
    swarm, picture = VirtualSwarm(1), Picture()
    status = swarm.status(swarm.elect()).status
    picture.tell_status(replace(status, sight_problems=('no frame on /r1/image for 9 s',)), 0)
    assert 'beliefs-unused' in [each.code for each in picture.look(0).findings]
    view = picture.look(0, of_nodes={'r1': [NO_CAMERA]})
    assert 'beliefs-unused' not in [each.code for each in view.findings]
    file = io.StringIO()
    Console(file=file, width=140).print(render(view))
    assert f'r1: {NO_CAMERA.text} [topic-no-publisher] fix: start the driver' in file.getvalue()
    assert 'no diagnostics from r1: findings may be missing' in file.getvalue()
