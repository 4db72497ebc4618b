"""The doctor's rules for clocks, temporary directories, nearest topics and symptoms."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
import time
from types import SimpleNamespace

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus, KeyValue
import pytest

from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.health.machine import MACHINE, MachineReport, why_temporary
from swarm_consensus.core.ros.silent_topics import nearest_topics
from swarm_consensus.features.admin.stations.status_values import REASON
from swarm_consensus.operations.doctor.causes import causes
from swarm_consensus.operations.doctor.examination import Examination
from swarm_consensus.operations.doctor.machines import clock_findings
from swarm_consensus.operations.doctor.station import with_reasons
from swarm_consensus.operations.doctor.statuses import NodeStatus, StatusCollector
from swarm_consensus.views.picture import Picture

EMPTY = Picture().look(0)


@pytest.mark.parametrize(
    ('ahead_s', 'wrong'),
    [
        ({'a': 0.9, 'b': -0.1}, []),
        ({'a': 0.0, 'b': -40.0}, [('b',)]),
        ({'a': 40.0}, [('a',)]),
        ({'a': 40.0, 'b': 40.2}, [()]),
        ({'a': 40.0, 'b': 40.2, 'c': 80.0}, [(), ('c',)]),
    ],
)
def test_clock_finding_names_the_robot_that_differs_from_the_majority(
    ahead_s: dict[str, float], wrong: list
) -> None:
    assert [each.robots for each in clock_findings(ahead_s, 1.0)] == wrong


def test_delayed_and_invalid_reports_do_not_affect_the_clock_estimate() -> None:
    collector = StatusCollector()
    times_ns = (time.time_ns() - delay_s * 10**9 for delay_s in (900, 0, 900))
    for text in ('[', *(MachineReport(x, '/d', '', 1, None, None).to_text() for x in times_ns)):
        values = [KeyValue(key=MACHINE, value=text)]
        status = DiagnosticStatus(name='/a/consensus_node: swarm s', values=values)
        collector.add(DiagnosticArray(status=[status]))
    found = collector.by_robot({'a': '/a', 'ab': '/ab'})
    assert not found['ab'] and -400 < found['a'][0].clock_s <= 0


@pytest.mark.parametrize(
    ('root', 'path', 'words'),
    [
        ('ext4', '/srv/swarm', ''),
        ('ext4', '/tmpfiles/swarm', ''),
        ('ext4', '/tmp/swarm', 'below /tmp'),
        ('ext4', '/srv/in memory/swarm', 'tmpfs'),
        ('overlay', '/srv/swarm', 'container'),
        ('overlay', '/srv/in memory/volume/swarm', ''),
    ],
)
def test_temporary_storage_directories_are_detected(
    tmp_path: Path, root: str, path: str, words: str
) -> None:
    mounts = tmp_path / 'mounts'
    mounts.write_text(
        f'disk / {root} rw 0 0\nnone /srv/in\\040memory tmpfs rw 0 0\n'
        'disk /srv/in\\040memory/volume ext4 rw 0 0\n'
    )
    reason = why_temporary(Path(path), mounts)
    assert words in reason and bool(reason) == bool(words)


def test_topic_suggestions_are_from_the_same_robot_with_a_compatible_type() -> None:
    raw, compressed = ['sensor_msgs/msg/Image'], ['sensor_msgs/msg/CompressedImage']
    graph = [
        ('/a/image', raw),
        ('/b/image', raw),
        ('/a/front/compressed', compressed),
        ('/a/image_raw', raw),
        ('/a/scan', ['sensor_msgs/msg/LaserScan']),
        ('/a/images', ['std_msgs/msg/String']),
    ]
    assert [text for _, text in nearest_topics('/a/image', graph, '/a')] == [
        '/a/image_raw',
        '/a/front/compressed (sensor_msgs/msg/CompressedImage)',
        '/b/image',
    ]


def test_network_fault_replaces_the_absence_finding_and_absorbs_its_symptoms() -> None:
    network = Examination((Finding('blocked', 'a port is blocked', robots=('b',)),))
    quorum = Finding('no-quorum', 'no quorum', severity=Severity.ERROR, robots=('a',))
    blocked, absent = causes([quorum], network, ('b', 'c'), EMPTY)
    assert blocked.text == 'a port is blocked; as a result, no quorum'
    assert blocked.severity is Severity.ERROR
    assert (absent.code, absent.robots) == ('robot-absent', ('c',))


def test_absent_robot_is_not_given_as_the_cause_of_another_robot_lagging() -> None:
    network = Examination(
        (Finding('blocked', 'blocked', robots=('b',)),), (), frozenset({'no-progress'})
    )
    lags = [Finding('no-progress', f'{name} lags', robots=(name,)) for name in 'ab']
    assert [each.text for each in causes(lags, network, ('b',), EMPTY)] == ['blocked', 'a lags']


def test_a_certificate_explains_only_the_absence_of_its_own_robot() -> None:
    findings = [
        Finding('link-problem', 'refused', robots=('b',)),
        Finding('certificate-date', 'expired', robots=('b',)),
        Finding('too-many-nodes', '32 nodes'),
    ]
    found = causes(findings, Examination(), ('b', 'c'), EMPTY)
    assert [(x.code, x.robots) for x in found] == [
        ('robot-absent', ('c',)),
        ('certificate-date', ('b',)),
        # It names no robot: the participant limit cannot explain that all are absent.
        ('too-many-nodes', ()),
    ]


def test_a_cause_hides_only_the_symptoms_of_its_own_robot_and_topic() -> None:
    findings = [
        Finding('disk-full', 'the disk is full', robots=('a',)),
        Finding('no-progress', 'lags', robots=('a', 'b')),
        Finding('topic-type', '/a/image: another type', robots=('a',)),
        Finding('topic-silent', '/a/image: nothing', robots=('a',)),
        Finding('topic-silent', '/a/image_2: nothing', robots=('a',)),
        Finding('detector-failed', 'detector: 3 frames: bad', robots=('b',)),
        Finding('node-problem', 'inference_node: detection: 4 frames: bad', robots=('b',)),
    ]
    network = Examination((Finding('blocked', 'blocked', severity=Severity.ERROR),))
    assert [(x.code, x.text, x.robots) for x in causes(findings, network, (), EMPTY)[1:]] == [
        ('disk-full', 'the disk is full', ('a',)),
        ('no-progress', 'lags', ('b',)),
        ('topic-type', '/a/image: another type', ('a',)),
        ('topic-silent', '/a/image_2: nothing', ('a',)),
        ('detector-failed', 'detector: 3 frames: bad', ('b',)),
    ]


def test_only_a_finding_that_separates_robots_explains_a_lost_quorum() -> None:
    quorum = Finding('no-quorum', 'no quorum', severity=Severity.ERROR, robots=('a',))
    others = [
        Finding('members-differ', 'c is in swarm.yaml and not in the log', robots=('b',)),
        Finding('key-problem', 'a change of keys is not stored yet', robots=('b',)),
        Finding('settings-differ', 'b differs (robots lacks c; voters_max is 3, not 5)'),
        Finding('no-progress', 'lags', robots=('b',)),
    ]
    network = Examination((Finding('blocked', 'blocked', severity=Severity.ERROR),))
    assert causes([quorum, *others], network, (), EMPTY)[1:] == (quorum, *others)
    lost = Finding('log-lost', 'lost', robots=('a',))
    first, *rest = causes([quorum, lost, *others], network, (), EMPTY)[1:]
    assert (first.text, rest) == ('lost; as a result, no quorum', others)


def test_doctor_does_not_advise_starting_a_robot_that_its_peers_can_reach() -> None:
    rows = [
        SimpleNamespace(robot=name, state=state, heard=name == 'a', age_s=0 if name == 'a' else -1)
        for name, state in (('a', 'alive'), ('b', 'alive'), ('c', 'dead'))
    ]
    running, off = causes([], Examination(), ('b', 'c'), replace(EMPTY, robots=rows))
    assert running.robots == ('b',) and 'unknown' in running.text and 'swarm up' not in running.fix
    assert off.robots == ('c',) and 'swarm up' in off.fix


def test_absent_robot_finding_includes_the_reason_from_the_station() -> None:
    station = NodeStatus('/station_node: station', 1, '', {f'{REASON}b': 'too many sessions'})
    (found,) = with_reasons([Finding('robot-absent', 'not heard', robots=('a', 'b'))], station)
    assert found.text == 'not heard; the station reports for b: too many sessions'
