"""Requesters and findings reach the record of every robot, on virtual time."""

import msgspec
import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.features.event_log.messages import JsonRecords
from swarm_consensus.features.fleet.tasks.messages import TaskRequest, TaskResponse
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.features.fleet.work_record.entries import (
    AnyEntry,
    FindingEntry,
    OrderEntry,
    RequesterEntry,
)
from swarm_consensus.features.fleet.work_record.manifest import NOTES_KEY
from swarm_consensus.features.fleet.work_record.messages import (
    FindingsUpdate,
    FlushRequest,
    FlushResponse,
    RecordRequest,
    RequesterUpdate,
    StationCallUpdate,
)
from swarm_consensus.features.fleet.work_record.runtime import finding_notes, notes
from swarm_consensus.features.keyvalue.messages import KeyValueRequest
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.features.stop.messages import StopRequest
from swarm_consensus.simulation.network import Faults

DISK = Finding('disk-slow', 'writes take 80 ms')
PARKED = Finding('fleet-parked', 'all robots are parked', shared=True)


class Robots:
    """A swarm, with the inputs that `WorkRecordPart` gives each robot."""

    def __init__(self, count=3, *, has_work=True, **options):
        self.swarm = VirtualSwarm(count, **options)
        self.present = dict.fromkeys(self.swarm.robots, ())
        self._sent = {}
        for robot in self.swarm.robots:
            self._begin(robot)
        self.run(3)
        if has_work:
            self.add('r1', 'first')
            self.run(2)

    def _begin(self, robot):
        self._sent.pop(robot, None)
        self.swarm.world.put(robot, RecordRequest())
        self.swarm.world.put(robot, FindingsUpdate((), False, self.wall_ms))

    def restart(self, robot):
        self.swarm.world.crash(robot)
        self.swarm.world.start(robot)
        self._begin(robot)

    @property
    def wall_ms(self):
        return 1_000_000 + self.swarm.world.now_ns // MILLISECOND

    def run(self, seconds):
        for _ in range(round(seconds * 2)):
            for robot in self.swarm.running:
                has_quorum = self.swarm.runtime(robot)._core.raft.has_quorum
                findings = tuple(x for x in self.present[robot] if has_quorum or not x.shared)
                if self._sent.get(robot) != (findings, has_quorum):
                    self._sent[robot] = findings, has_quorum
                    self.swarm.world.put(robot, FindingsUpdate(findings, has_quorum, self.wall_ms))
            self.swarm.run(0.5)

    def show(self, *findings, robots=None):
        self.present |= dict.fromkeys(robots or self.swarm.robots, findings)

    def add(self, robot, task, request_id='', name='', timeout_s=2):
        operation = AddTask(Task(task, 1.0, 0.0), 3)
        key = self.swarm.request(robot, TaskRequest, operation, request_id, timeout_s * SECOND)
        if name:
            self.swarm.world.put(robot, RequesterUpdate(request_id, name))
        return key

    def entries(self, robot, kind):
        found = {
            record: msgspec.json.decode(record, type=AnyEntry)
            for output in self.swarm.outputs(robot, JsonRecords)
            for record in output.records
        }
        return [entry for entry in found.values() if isinstance(entry, kind)]

    def requesters(self, robot):
        """Return the caller of each task or stop."""
        tasks = {entry.added: entry.name for entry in self.entries(robot, OrderEntry)}
        return sorted(
            (entry.stop or tasks[entry.change], entry.asked_by, entry.through)
            for entry in self.entries(robot, RequesterEntry)
        )

    def findings(self, robot):
        return [(x.robot, x.code, x.cleared) for x in self.entries(robot, FindingEntry)]

    def puts(self, robot='r1'):
        item = self.swarm.runtime(robot).state.keyvalue.get(NOTES_KEY)
        return item.version if item else 0

    def cut_off(self, robot):
        self.swarm.world.network.split([[robot], set(self.swarm.robots) - {robot}])


def test_requester_outlives_the_robot_that_was_called():
    robots = Robots(has_work=False)
    robots.add('r2', 'named', 'a', 'kitchen')
    robots.swarm.world.put('r2', RequesterUpdate('b', 'early'))
    robots.add('r2', 'name_first', 'b')
    robots.add('r2', 'plain')
    robots.run(0.5)
    robots.swarm.world.crash('r2')
    robots.run(2)
    expected = [('name_first', 'early', 'r2'), ('named', 'kitchen', 'r2'), ('plain', '', 'r2')]
    assert robots.requesters('r1') == robots.requesters('r3') == expected


def test_retry_at_another_robot_and_a_refused_change_add_no_requester():
    robots = Robots(has_work=False)
    robots.add('r1', 'task', 'a', 'kitchen')
    robots.run(0.5)
    robots.add('r2', 'task', 'a', 'bar')
    refused = robots.add('r3', 'task', 'b', 'bar')
    robots.swarm.request('r3', KeyValueRequest, Put('key', b''), 'c', SECOND)
    robots.run(3)
    assert robots.swarm.response(refused, TaskResponse).status is Status.REFUSED
    assert robots.requesters('r3') == [('task', 'kitchen', 'r1')]


def test_name_and_station_of_a_change_cannot_be_replaced():
    robots = Robots(has_work=False)
    put = robots.swarm.world.put
    put('r1', StationCallUpdate('a', 'olga', is_stop=False, is_open=True))
    put('r1', RequesterUpdate('a', 'local'))
    robots.add('r1', 'of_station', 'a')
    put('r1', RequesterUpdate('a', 'other', 'otto'))
    put('r1', RequesterUpdate('a', 'first', 'olga'))
    put('r1', RequesterUpdate('a', 'second', 'olga'))
    # Neither a stop with the same id, nor an ended call, nor a later call makes it the station's.
    put('r1', StationCallUpdate('b', 'otto', is_stop=True, is_open=True))
    put('r1', StationCallUpdate('b', 'otto', is_stop=False, is_open=True))
    put('r1', StationCallUpdate('b', 'otto', is_stop=False, is_open=False))
    robots.add('r1', 'local', 'b')
    put('r1', StationCallUpdate('b', 'otto', is_stop=False, is_open=True))
    put('r1', RequesterUpdate('b', 'other', 'otto'))
    robots.run(3)
    assert robots.requesters('r2') == [('local', '', 'r1'), ('of_station', 'first', 'olga')]


def test_stop_without_a_quorum_gets_its_late_name_once_the_quorum_returns():
    robots = Robots(has_work=False)
    robots.cut_off('r3')
    robots.swarm.request('r3', StopRequest, True, 0, 'a')
    robots.run(4)
    robots.swarm.request('r3', StopRequest, True, 0, 'a')
    robots.swarm.world.put('r3', RequesterUpdate('a', 'ann@laptop'))
    robots.run(20)
    robots.swarm.world.network.heal()
    robots.run(15)
    assert set(robots.requesters('r1')) == {('r3:1#1', 'ann@laptop', 'r3')}


def test_lost_note_is_proposed_again():
    robots = Robots(has_work=False)
    follower = next(x for x in robots.swarm.robots if x != robots.swarm.leader)
    robots.swarm.wait_for(robots.add(follower, 'task', 'a'), TaskResponse)
    robots.cut_off(follower)
    robots.swarm.world.put(follower, RequesterUpdate('a', 'kitchen'))
    robots.run(30)
    assert robots.requesters(robots.swarm.leader) == []
    robots.swarm.world.network.heal()
    robots.run(10)
    assert robots.requesters(robots.swarm.leader) == [('task', 'kitchen', follower)]


def test_burst_is_batched_within_the_size_of_a_value():
    robots = Robots(has_work=False, value_bytes_max=2000, faults=Faults(loss=0.1))
    sizes = []
    for number in range(200):
        robots.add('r2', f't{number}', f'id{number}', 'kitchen', timeout_s=20)
    for _ in range(200):
        robots.swarm.run(0.1)
        if item := robots.swarm.runtime('r2').state.keyvalue.get(NOTES_KEY):
            sizes.append(len(item.value))
    assert len(set(robots.requesters('r1'))) == 200
    assert 1900 < max(sizes) <= 2000 and robots.puts() < 15


def test_flush_proposes_a_note_that_waits_for_its_name():
    robots = Robots(has_work=False)
    robots.swarm.wait_for(robots.add('r2', 'task', 'a'), TaskResponse)
    robots.swarm.wait_for(robots.swarm.request('r2', FlushRequest), FlushResponse, seconds=0.3)
    robots.swarm.world.crash('r2')
    robots.run(3)
    assert robots.requesters('r1') == [('task', '', 'r2')]


def test_flapping_finding_is_noted_once_with_its_times():
    robots = Robots()
    appeared_ms = robots.wall_ms
    for number in range(20):
        robots.show(Finding('disk-slow', f'writes take {80 + number} ms'), robots=['r2'])
        robots.run(2)
        robots.show(Finding('brief', 'gone at once'), robots=['r3'] if number == 3 else ['none'])
        robots.show(robots=['r2'])
        cleared_ms = robots.wall_ms
        robots.run(1)
        robots.show(robots=['r3'])
    robots.run(15)
    assert robots.findings('r1') == [('r2', 'disk-slow', False), ('r2', 'disk-slow', True)]
    assert [x.seen_ms for x in robots.entries('r3', FindingEntry)] == [appeared_ms, cleared_ms]


@pytest.mark.slow
@pytest.mark.parametrize('killed_after_s', [2, 5, 5.5, 20])
def test_shared_finding_is_noted_once_across_a_change_of_leader(killed_after_s):
    robots = Robots()
    robots.show(PARKED)
    robots.run(killed_after_s)
    robots.swarm.world.crash(robots.swarm.leader)
    robots.run(30)
    robots.show()
    robots.run(15)
    for robot in robots.swarm.running:
        assert robots.findings(robot) == [('', 'fleet-parked', False), ('', 'fleet-parked', True)]


def test_open_findings_outlast_a_snapshot_and_a_restart_of_all_robots():
    robots = Robots(snapshot_entries=20)
    robots.show(PARKED)
    robots.show(PARKED, DISK, robots=['r2'])
    robots.run(10)
    for number in range(50):
        robots.add('r1', f't{number}')
    robots.run(5)
    robots.swarm.forget_outputs()
    robots.show(PARKED)
    for robot in robots.swarm.robots:
        robots.restart(robot)
    robots.run(30)
    assert robots.findings('r1') == [('r2', 'disk-slow', True)]


@pytest.mark.slow
@pytest.mark.soak
def test_finding_of_twenty_robots_is_noted_by_three():
    robots = Robots(20, crowd=True)
    before = robots.swarm.runtime('r1').state.index
    robots.show(DISK)
    robots.run(15)
    reporters = [robot for robot, _, _ in robots.findings('r1')]
    assert len(set(reporters)) == len(reporters) == 3
    # The record must not look healthy while another robot still has it.
    last = next(robot for robot in robots.swarm.robots if robot not in reporters)
    robots.show()
    robots.show(DISK, robots=[last])
    robots.run(20)
    rest = [(last, 'disk-slow', False), *((robot, 'disk-slow', True) for robot in reporters)]
    assert sorted(robots.findings('r1')[3:]) == sorted(rest)
    assert robots.swarm.runtime('r1').state.index - before < 100


def test_findings_without_a_quorum_are_noted_when_it_returns():
    robots = Robots(5)
    robots.swarm.world.network.split([[robot] for robot in robots.swarm.robots])
    appeared_ms = robots.wall_ms
    robots.show(Finding('no-quorum', 'no quorum'))
    robots.run(20)
    robots.swarm.world.network.heal()
    robots.show()
    robots.run(30)
    entries = robots.entries('r1', FindingEntry)
    assert sorted(x.seen_ms - appeared_ms for x in entries) == [0] * 3 + [20_000] * 3


def test_too_many_findings_are_limited_and_the_record_says_so():
    robots = Robots()
    robots.cut_off('r2')
    for group in 'abcdef':
        robots.show(*(Finding('link', f'{group}_{n}') for n in range(50)), robots=['r2'])
        robots.run(6)
    robots.show()
    robots.swarm.world.network.heal()
    robots.run(60)
    entries = robots.entries('r1', FindingEntry)
    assert entries[0].code == finding_notes.DROPPED_CODE
    assert entries[0].text == 'too many findings: 100 were not recorded'
    assert notes.FINDINGS_BURST <= len(entries) <= notes.FINDINGS_BURST + 6


def test_swarm_without_work_notes_no_finding_until_its_first_task():
    robots = Robots(has_work=False)
    index = robots.swarm.runtime('r1').state.index
    robots.show(Finding('old', 'over before the first task'), robots=['r2'])
    robots.run(10)
    robots.show(DISK, robots=['r2'])
    robots.run(30)
    assert robots.swarm.runtime('r1').state.index == index
    robots.add('r1', 'task')
    robots.run(5)
    assert robots.findings('r3') == [('r2', 'disk-slow', False)]
