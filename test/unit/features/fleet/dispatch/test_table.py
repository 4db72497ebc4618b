"""Receipts and events in the replicated state."""

import hashlib

import pytest

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.log.state.commands import COMMANDS
from swarm_consensus.core.log.state.snapshots import encode_state, restore_state
from swarm_consensus.features.fleet.dispatch.inputs import task_hash, task_input
from swarm_consensus.features.fleet.dispatch.protocol import journal, table
from swarm_consensus.features.fleet.dispatch.protocol.journal import JournalKind, JournalRow
from swarm_consensus.features.fleet.dispatch.protocol.table import (
    Dispatch,
    DispatchCommand,
    DispatchResult,
    DispatchTable,
)
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.fleet.tasks.protocol import book
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.commands import task_command
from swarm_consensus.features.fleet.tasks.protocol.control_values import AddTaskWithTerms, TaskTerms
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces, TaskPlace
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    AddTask,
    CancelTask,
    TaskResultStatus,
)


def apply(state, command):
    data = COMMANDS.encode(command)
    return state.apply(state.index + 1, 1, data, COMMANDS.decode(data)).outcome


def add(state, name, request_hash=b'same'):
    task = AddTaskWithPlaces(AddTask(Task(name, 0.0, 0.0)), (TaskPlace(1.0, 2.0),))
    operation = Dispatch(AddTaskWithTerms(task, TaskTerms()), request_hash)
    return apply(state, DispatchCommand(f'r{state.index}', 0, state.index, operation))


def change(state, operation):
    return apply(state, task_command(f'r{state.index}', operation, 0, state.index))


def copy_of(state):
    copy = FleetState()
    restore_state(copy, encode_state(state))
    return copy


def last_id(state):
    return state.of(DispatchTable).journal.last_id


def events(state, after):
    found = state.of(DispatchTable).journal.after(after, 100)
    return [row.name or row.reason for _, row in found]


def test_receipt_outlasts_the_end_of_its_task_and_a_snapshot():
    state = FleetState()
    first = add(state, 'a')
    change(state, CancelTask('a'))
    state = copy_of(state)
    assert add(state, 'a') == replace(first, repeated=True)
    assert add(state, 'a', b'other').status is TaskResultStatus.EXISTS
    assert events(state, '0') == [journal.NOT_RECORDED, 'a', 'a']


def test_receipt_of_a_forgotten_task_does_not_match_a_new_task_of_its_name(monkeypatch):
    monkeypatch.setattr(book, 'ENDED_MAX', 1)
    monkeypatch.setattr(table, 'PRUNE_EVERY', 3)
    state = FleetState()
    for name in 'ab':
        add(state, name)
        change(state, CancelTask(name))
    change(state, AddTask(Task('a', 5.0, 5.0)))
    assert add(state, 'a').status is TaskResultStatus.EXISTS
    add(state, 'c')
    assert [each.name for each in state.of(DispatchTable).to_image().receipts] == ['b', 'c']


def test_task_that_found_no_room_can_be_sent_again(monkeypatch):
    monkeypatch.setattr(book, 'TASKS_MAX', 1)
    state = FleetState()
    add(state, 'a')
    assert add(state, 'b').status is TaskResultStatus.FULL
    change(state, CancelTask('a'))
    assert add(state, 'b') == DispatchResult(TaskResultStatus.DONE, state.index)


def test_swarm_that_does_not_dispatch_stores_no_events():
    state = FleetState()
    change(state, AddTask(Task('a', 5.0, 5.0)))
    assert state.of(DispatchTable).to_image() is None


@pytest.mark.parametrize('reason', ['', '€' * 500], ids=['count', 'bytes'])
def test_full_journal_is_bounded_fits_a_snapshot_and_states_its_gap(reason):
    state = FleetState()
    add(state, 'a')
    dropped_id = last_id(state)
    for _ in range(journal.EVENTS_MAX + 1):
        state.of(DispatchTable).journal.append(JournalRow(JournalKind.TASK, 1, 7, reason, 'b', 1))
    state = copy_of(state)
    kept = state.of(DispatchTable).journal
    assert sum(row.size for row in kept.rows) <= journal.BYTES_MAX
    assert events(state, dropped_id)[:2] == [journal.DROPPED, 'b']
    ((gap_id, _),) = kept.after(dropped_id, 1)
    assert events(state, gap_id)[0] == 'b'


def test_every_reader_gets_a_gap_after_a_restore_and_no_event_twice():
    state = FleetState()
    add(state, 'kept')
    kept_id = last_id(state)
    restored = copy_of(state)
    restored.new_generation()
    add(restored, 'new')
    assert events(restored, kept_id) == [journal.RESTORED, 'new']
    for name in 'xyz':
        add(state, name)
        assert events(restored, last_id(state)) == [journal.UNKNOWN_ID, 'new']


def test_hash_ignores_spelling_and_defaults_and_never_changes():
    plain = task_hash(task_input('{"at": "dock", "work": 2}'))
    assert task_hash(task_input('{"work":2.0,"worth":1,"to":null,"at":"d\\u006fck"}')) == plain
    assert task_hash(task_input('{"at": "dock", "work": 2, "data": "7"}')) != plain
    assert plain == hashlib.blake2b(b'{"at": "dock", "work": 2.0}', digest_size=16).digest()
