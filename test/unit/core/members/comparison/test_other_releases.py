"""Tests that the frames of another wire version are ignored and reported."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.keyed_swarm import OPERATOR, swarm_keys
from swarm_testing.stored import RELEASES, unpack
from swarm_testing.virtual_stations import StationDriver
from swarm_testing.virtual_swarm import VirtualSwarm, names

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Severity
from swarm_consensus.core.log.raft.messages import Heartbeat
from swarm_consensus.core.loop.recording.replay import replay
from swarm_consensus.core.loop.recording.values import fields_of
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import FrameArrived
from swarm_consensus.core.members.comparison.releases import (
    REPORT_NS,
    SENDERS_MAX,
    UPDATE_FIX,
    OtherReleases,
)
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import VERSION, FrameHeader
from swarm_consensus.core.radio.wire.hashes import swarm_hash
from swarm_consensus.core.ros.node.recording import runtime_factory
from swarm_consensus.features.admin.stations.messages import RobotLost
from swarm_consensus.features.admin.stations.status_values import REASON
from swarm_consensus.features.keyvalue.messages import RangeResponse
from swarm_consensus.features.stop.messages import StopNotification
from swarm_consensus.operations.doctor.station import examine_station
from swarm_consensus.views.picture import Picture

KEYS = swarm_keys(names(3))
ZOO = swarm_hash('zoo')


def frame(sender: str, version: int = VERSION - 1, swarm: int = ZOO, key: str = '') -> FrameArrived:
    """Return a frame that would depose the leader if it were accepted."""
    header = FrameHeader(version, 0, swarm, sender, '', 2**40, 1, 1)
    batch = MESSAGES.encode_batch([Heartbeat(10**6, sender, 0, 1)])
    if not key:
        return FrameArrived(header, batch, b'')
    signer, _, _, _ = KEYS[key].authentication(KEYS[key].keyring())
    return FrameArrived(header, batch, signer.sign(header, batch))


def reported(swarm: VirtualSwarm, *frames: FrameArrived) -> list:
    for each in frames:
        swarm.world.put('r1', each)
    swarm.run(3.5)
    return [each for each in swarm.status('r1').status.findings if each.code == 'release-differs']


def two_of_three(**options: object) -> VirtualSwarm:
    swarm = VirtualSwarm(3, **options)
    swarm.world.crash('r3')
    swarm.elect()
    return swarm


@produces('release-differs')
@pytest.mark.parametrize(('step', 'age'), [(-1, 'an older'), (1, 'a newer')])
@pytest.mark.parametrize('generation', [0, 7])
def test_robot_of_another_wire_version_is_ignored_and_reported(step, age, generation):
    swarm = two_of_three()
    term = swarm.status('r1').status.term
    (finding,) = reported(swarm, frame('r3', VERSION + step, ZOO ^ generation))
    assert finding.text.startswith(f'r3 runs {age} release')
    assert (finding.fix, finding.severity) == (UPDATE_FIX, Severity.ERROR)
    status = swarm.status('r1').status
    assert (status.term, status.alive, status.frames.foreign) == (term, ('r1', 'r2'), 1)


@pytest.mark.parametrize('release', RELEASES)
def test_real_frames_of_a_release_change_nothing_and_are_reported(tmp_path, release):
    """They are all that robot_2 sent in test/stored: an election, log entries, beliefs, a stop."""
    unpack(release, tmp_path)
    (path,) = (tmp_path / 'recording').iterdir()
    recorded = replay(path, runtime_factory, lambda step: step.input_fields('FrameArrived'))
    robots = ('robot_1', 'robot_2', 'robot_3')
    swarm = VirtualSwarm([RuntimeConfig('depot', robot, robots) for robot in robots])
    swarm.world.crash('robot_2')
    swarm.wait_for(swarm.range('robot_1', timeout=30.0), RangeResponse)
    swarm.run(2.0)
    before = swarm.digests(), swarm.leader, swarm.status('robot_1').status.term

    for header, *body in recorded.extracted:
        for robot in swarm.running:
            swarm.world.put(
                robot, FrameArrived(FrameHeader(*fields_of(header, 'FrameHeader')), *body)
            )
        swarm.run(0.01)
    swarm.run(3.5)

    assert (swarm.digests(), swarm.leader, swarm.status('robot_1').status.term) == before
    for robot in swarm.running:
        status = swarm.status(robot).status
        assert status.has_quorum and status.alive == ('robot_1', 'robot_3')
        assert status.frames.foreign == len(recorded.extracted) > 100
        assert not any(each.stops for each in swarm.outputs(robot, StopNotification))
        (finding,) = [each for each in status.findings if each.code == 'release-differs']
        assert finding.text.startswith('robot_2 runs an older release')


def test_report_expires_after_the_last_frame():
    swarm = two_of_three()
    assert reported(swarm, frame('r3'))
    swarm.run(REPORT_NS / SECOND)
    assert not reported(swarm)


def test_report_ends_when_the_robot_returns_updated():
    swarm = two_of_three()
    assert reported(swarm, frame('r3'))
    swarm.world.start('r3')
    assert not reported(swarm) and 'r3' in swarm.status('r1').status.alive


def test_other_swarms_and_invalid_names_are_not_reported():
    assert not reported(two_of_three(), frame('r3', swarm=swarm_hash('farm')), frame('a\nb'))


def test_with_keys_only_signed_frames_are_reported():
    swarm = two_of_three(keys=KEYS)
    assert not reported(swarm, frame('r3'), frame('r3', key='r2'), frame('r9', key='r2'))
    (finding,) = reported(swarm, frame('r3', key='r3'), frame(OPERATOR, key=OPERATOR))
    assert 'r3' in finding.text and OPERATOR in finding.text


def test_table_of_senders_is_bounded():
    releases = OtherReleases('zoo', lambda *_: True)
    for number in range(3 * SENDERS_MAX):
        releases.on_frame(frame(f'robot_{number}'), number)
    (finding,) = releases.findings(SECOND)
    assert len(releases._senders) == SENDERS_MAX and len(finding.text) < 300


def test_station_names_the_release_of_a_robot_that_it_cannot_call():
    swarm = two_of_three(stations=True)
    StationDriver(swarm).add_station('laptop')
    swarm.world.put('laptop', frame('r3'))
    swarm.run(1.0)
    reason = [each for each in swarm.outputs('laptop', RobotLost) if each.robot == 'r3'][-1].reason
    assert reason.startswith('it runs an older release') and reason.endswith(UPDATE_FIX)

    station = SimpleNamespace(values={REASON + 'r3': reason})
    (finding,) = examine_station(station, Picture().look(0), ['r3']).findings
    assert (finding.code, finding.robots, finding.fix) == ('release-differs', ('r3',), UPDATE_FIX)
    assert UPDATE_FIX not in finding.text
