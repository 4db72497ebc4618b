"""Tests that a term begins with the format entry, so that a new swarm has all features."""

from __future__ import annotations

import pytest
from swarm_testing.virtual_gates import run_gates
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import Entry, EntryKind, HardState
from swarm_consensus.core.log.state.commands import (
    COMMANDS,
    TransactionCommand,
    format_command,
    keyvalue_command,
)
from swarm_consensus.core.log.state.replicated import new_state
from swarm_consensus.core.log.state.storage_format import FORMAT_KEY, STORAGE_FORMAT
from swarm_consensus.core.loop.values.events import Notice, Outdated
from swarm_consensus.features.keyvalue.messages import (
    KeyValueRequest,
    KeyValueResponse,
    RangeResponse,
    TransactionRequest,
)
from swarm_consensus.features.keyvalue.protocol.operations import Put, Transaction
from swarm_consensus.features.stop.messages import StopNotification, StopRequest
from swarm_consensus.simulation.network import Faults

BOTH = Transaction((Put('a', b'1'), Put('b', b'2')))


def without(robots: int, *absent: str) -> VirtualSwarm:
    """Return a new swarm in which some robots never start."""
    swarm = VirtualSwarm(robots)
    for robot in absent:
        swarm.world.crash(robot)
    return swarm


@pytest.mark.parametrize('robots', [3, 5], ids=['with a quorum', 'without a quorum'])
def test_stop_is_relayed_while_robots_have_never_started(robots: int) -> None:
    swarm = without(robots, *(f'r{number}' for number in range(3, robots + 1)))
    run_gates(swarm, 2.0, lambda robot: robot in swarm.running)
    assert swarm.status('r2').status.has_quorum == (robots == 3)
    swarm.request('r1', StopRequest, True, SECOND)
    run_gates(swarm, 0.2, lambda robot: robot in swarm.running)
    assert swarm.outputs('r2', StopNotification)[-1].order.held


def test_transaction_before_the_first_election_is_applied_while_a_robot_never_starts() -> None:
    swarm = without(3, 'r3')
    keys = [swarm.request(r, TransactionRequest, BOTH, f'{r}#7', 5 * SECOND) for r in swarm.running]
    assert {swarm.wait_for(key, KeyValueResponse).status for key in keys} == {Status.DECIDED}
    store = swarm.runtime('r1').state.keyvalue
    assert store.get(FORMAT_KEY).modified_index < store.get('a').created_index


def test_format_key_is_hidden_from_users_and_cannot_be_written() -> None:
    swarm = VirtualSwarm(3, faults=Faults(loss=0.3))
    watch = swarm.watch('r1')
    swarm.elect()
    assert swarm.wait_for(swarm.change('r1', Put('tail', b'1'), timeout=9), KeyValueResponse)
    everything = swarm.wait_for(swarm.range('r2', timeout=9), RangeResponse)
    reserved = swarm.wait_for(swarm.range('r2', 'swarm_consensus/', timeout=9), RangeResponse)
    assert [item.key for item in everything.items] == ['tail']
    assert reserved.items[0].key == FORMAT_KEY
    assert [event.key for event in swarm.watched(watch)] == ['tail']
    answer = swarm.wait_for(swarm.change('r1', Put(FORMAT_KEY, b'99')), KeyValueResponse)
    assert answer.status is Status.REFUSED and "begin with 'swarm_consensus/'" in answer.reason


def test_old_tail_is_applied_by_its_own_rules_before_the_format_rises() -> None:
    """The transaction was logged in format 4, which has none, so every robot skips it."""
    swarm = VirtualSwarm(3)
    swarm.run(0.01)
    tail = (
        keyvalue_command('r1:1#1', Put(FORMAT_KEY, b'4'), 1, 0),
        TransactionCommand('r1:1#2', 2, 1, BOTH),
        keyvalue_command('r1:1#3', Put('old', b''), 3, 2),
    )
    entries = tuple(
        Entry(index, 1, EntryKind.COMMAND, COMMANDS.encode(command))
        for index, command in enumerate(tail, 1)
    )
    for robot, length in zip(swarm.robots, (3, 3, 1), strict=True):
        swarm.runtime(robot).disk.write(Persist(HardState(1), entries[:length]))
        swarm.world.leave(robot)
        swarm.world.start(robot)
    swarm.elect()
    swarm.run(2.0)
    assert len(set(swarm.digests().values())) == 1
    for robot in swarm.robots:
        state = swarm.runtime(robot).state
        assert state.format == STORAGE_FORMAT
        assert state.keyvalue.get('old') and not state.keyvalue.get('a')
        assert any('entry 2 is unreadable' in each.text for each in swarm.outputs(robot, Notice))


def test_format_entry_never_lowers_the_format_and_a_repeat_changes_nothing() -> None:
    state = new_state()
    for index, number in enumerate((STORAGE_FORMAT + 1, STORAGE_FORMAT, STORAGE_FORMAT + 1), 1):
        state.apply(index, 1, b'', format_command(number, index - 1))
        assert state.format == STORAGE_FORMAT + 1
    assert state.keyvalue.get(FORMAT_KEY).version == 1


def test_robot_stops_before_applying_an_entry_of_a_newer_format() -> None:
    swarm = VirtualSwarm(3)
    leader = swarm.elect()
    newer = b'%d' % (STORAGE_FORMAT + 1)
    # A negative key marks a request of the robot itself.
    swarm.world.put(leader, KeyValueRequest(-2, Put(FORMAT_KEY, newer), '', SECOND))
    late = swarm.change(leader, Put('k', b'1'))
    swarm.run(2.0)
    [told] = swarm.outputs(leader, Outdated)
    assert f'has format {newer.decode()}' in told.reason and 'update this robot' in told.reason
    assert swarm.response(late, KeyValueResponse) is None
