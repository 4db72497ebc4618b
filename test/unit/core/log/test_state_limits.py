"""Tests that the replicated state fits into a snapshot, which is taken in steps."""

from __future__ import annotations

from typing import get_args, get_type_hints

import pytest
from swarm_testing.deciding_swarm import DecidingSwarm
from swarm_testing.finding_codes import produces

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionMade
from swarm_consensus.core.decide.values import ledger
from swarm_consensus.core.decide.values.types import ANY_REVISION, Command, Status
from swarm_consensus.core.log.runtime import snapshot_taker, state_limits
from swarm_consensus.core.log.state import deduplication, seen_ids, sessions
from swarm_consensus.core.log.state.commands import REPLICATED_TYPES
from swarm_consensus.core.log.state.snapshots import (
    encode_state,
    encode_state_in_steps,
    restore_state,
)
from swarm_consensus.core.radio.wire.schema import Limits
from swarm_consensus.core.radio.wire.stepwise import advance
from swarm_consensus.features.admin.backup.messages import BackupRequest, BackupResponse
from swarm_consensus.features.fleet.controls.protocol.table import LOCATIONS_MAX
from swarm_consensus.features.fleet.dispatch.protocol import journal
from swarm_consensus.features.fleet.dispatch.protocol.table import PRUNE_EVERY
from swarm_consensus.features.fleet.fleet_state.layout import StateImage
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.fleet.missions.protocol import bounds as missions
from swarm_consensus.features.fleet.missions.protocol.rows import MissionImage, MissionsImage
from swarm_consensus.features.fleet.routes.protocol import holding
from swarm_consensus.features.fleet.routes.protocol import operations as routes
from swarm_consensus.features.fleet.schedules.protocol.table import SCHEDULES_MAX
from swarm_consensus.features.fleet.search.protocol import table as search
from swarm_consensus.features.fleet.tasks.messages import TaskRequest, TaskResponse
from swarm_consensus.features.fleet.tasks.protocol import book
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask, CancelTask
from swarm_consensus.features.keyvalue.messages import KeyValueRequest, KeyValueResponse
from swarm_consensus.features.keyvalue.protocol import leases, store
from swarm_consensus.features.keyvalue.protocol.operations import Delete, Put
from swarm_consensus.features.rollout.protocol import table as rollout
from swarm_consensus.features.stop.protocol import releases
from swarm_consensus.features.tuning import protocol as tuning

TASKS = book.TASKS_MAX + book.ENDED_MAX
CACHED = len(seen_ids.BUCKETS) * deduplication.CACHED_MAX
OUTCOMES = sessions.OUTCOMES_MAX + CACHED
EVENTS = missions.HISTORY_EVENTS_LIMIT + 2 * missions.APPEND_EVENTS_MAX
# The most rows that each table can reach, in the order of its image's fields.
ROWS_MAX = {
    'StateImage': [sessions.SESSIONS_MAX, OUTCOMES, OUTCOMES, OUTCOMES],
    'ClientIdsImage': [CACHED, sum(seen_ids.BUCKETS)],
    'LedgerImage': [ledger.SUBJECTS_MAX, ledger.HISTORY_MAX],
    'KeyValueImage': [store.KEYS_MAX + store.RESERVE_KEYS, leases.LEASES_MAX],
    'BookImage': [TASKS, book.ROBOTS_MAX],
    # An event counts at least 100 bytes, and has at most four timers.
    'MissionsImage': [
        missions.MISSIONS_MAX,
        4 * (missions.MISSIONS_BYTES_MAX + missions.MISSIONS_BYTES_SPARE) // 100,
    ],
    'MissionImage': [missions.CODES_MAX, 2 * EVENTS, EVENTS, missions.MISSIONS_MAX],
    'ReleasesImage': [releases.ENDED_MAX],
    'RosterImage': [book.ROBOTS_MAX, TASKS, TASKS],
    'ItineraryImage': [TASKS],
    'ControlImage': [*[book.ROBOTS_MAX] * 2, LOCATIONS_MAX, 2 * TASKS, 2 * missions.MISSIONS_MAX],
    'RoutesImage': [routes.ROBOTS_MAX, routes.CLOSURES_MAX, holding.ORDER_MAX, routes.ROBOTS_MAX],
    'SchedulesImage': [SCHEDULES_MAX],
    'SearchImage': [
        2 * search.SEARCHES_MAX,
        3 * search.QUESTIONS_MAX,
        book.ROBOTS_MAX,
        search.IMAGES_MAX,
        search.VIEWS_MAX,
    ],
    'DispatchImage': [
        TASKS + missions.MISSIONS_MAX + PRUNE_EVERY,
        journal.EVENTS_MAX,
        book.TASKS_MAX,
    ],
    'RolloutImage': [rollout.MODELS_MAX, rollout.REPORTS_MAX],
    'TuningImage': [tuning.SUBJECTS_MAX, tuning.UNDO_STEPS_MAX, tuning.MODELS_MAX],
}
IMAGES = (
    *(StateImage, deduplication.ClientIdsImage, ledger.LedgerImage, store.KeyValueImage),
    *(book.BookImage, MissionsImage, MissionImage),
    *(kind.image for kind in REPLICATED_TYPES.values()),
)


@pytest.mark.parametrize('image', IMAGES)
def test_every_table_has_a_limit_that_its_image_can_hold(image: type) -> None:
    """A new table fails here until ROWS_MAX names its limit."""
    annotated = get_type_hints(image, include_extras=True)
    tables = [name for name, hint in get_type_hints(image).items() if ... in get_args(hint)]
    for name, rows_max in zip(tables, ROWS_MAX[image.__name__], strict=True):
        bound = getattr(get_args(annotated[name])[-1], 'length_max', Limits().items_max)
        assert rows_max <= bound, name


def change(swarm: DecidingSwarm, operation: Put | Delete) -> KeyValueResponse:
    return swarm.ask(KeyValueRequest(1, operation, '', SECOND), KeyValueResponse)


def command(subject: str) -> Command:
    return Command(subject, 'peer', subject, ANY_REVISION, Status.DECIDED, 'go', b'', 1.0, (), 0)


@produces('decisions-filling', 'decisions-full')
def test_full_ledger_warns_early_and_refuses_only_new_subjects(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(ledger, 'SUBJECTS_MAX', 3)
    swarm = DecidingSwarm(robots=1)
    for number, codes in enumerate([set(), {'decisions-filling'}, {'decisions-full'}]):
        assert swarm.propose(f'sign/{number}').status is Status.DECIDED
        assert swarm.codes() == codes
    assert swarm.propose('sign/1', 'stop').revision == 2
    answers = [swarm.propose('sign/proposed')]
    swarm.see('sign/seen')
    swarm.run(1)
    answers += [each.decision for each in swarm.outputs if isinstance(each, DecisionMade)]
    assert [each.status for each in answers] == [Status.REFUSED] * 2
    assert all('3 of 3 subjects' in each.reason and '`keep`' in each.reason for each in answers)


@pytest.mark.parametrize(('storage_format', 'subjects'), [(28, 4), (29, 3)])
def test_ledger_limit_holds_for_entries_from_format_29_on(
    storage_format: int, subjects: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ledger, 'SUBJECTS_MAX', 3)
    state = FleetState()
    state.skip_entries(1, 1)
    state.raise_format(storage_format)
    for index in range(2, 6):
        state.apply(index, 1, b'', command(f'sign/{index}'))
    assert len(state.ledger.in_force) == subjects
    copy = FleetState()
    restore_state(copy, encode_state(state))
    assert copy.ledger.in_force == state.ledger.in_force


def test_beliefs_that_pass_the_limit_together_are_refused_by_the_log(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(ledger, 'SUBJECTS_MAX', 1)
    swarm = DecidingSwarm()
    swarm.see('sign/1')
    swarm.see('sign/2')
    swarm.run(1)
    told = [each.decision.status for each in swarm.outputs if isinstance(each, DecisionMade)]
    assert sorted(told) == [Status.DECIDED] * 3 + [Status.REFUSED] * 3


def test_ledger_limits_its_bytes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ledger, 'IN_FORCE_BYTES_MAX', 1000)
    swarm = DecidingSwarm(robots=1)
    steps = [('a', 999, True), ('b', 0, False), ('a', 1000, False), ('a', 9, True), ('b', 0, True)]
    for subject, size, is_accepted in steps:
        assert swarm.propose(subject, value=bytes(size)).status.answered == is_accepted


@produces('state-full')
def test_full_state_refuses_additions_until_data_is_deleted(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(state_limits, 'STATE_BYTES_MAX', 100_000)
    monkeypatch.setattr(state_limits, 'SNAPSHOT_BYTES_MAX', 200_000)
    swarm = DecidingSwarm(robots=1)

    def task(operation: AddTask | CancelTask) -> Status:
        return swarm.ask(TaskRequest(1, operation, '', SECOND), TaskResponse).status

    assert task(AddTask(Task('before', 0.0, 0.0))) is Status.DECIDED
    answers = [change(swarm, Put(f'key/{number}', bytes(10_000))) for number in range(30)]
    assert answers[-1].status is Status.REFUSED
    assert 'the replicated state is full' in answers[-1].reason
    assert 100_000 <= len(encode_state(swarm.state())) <= 200_000
    assert 'state-full' in swarm.codes()
    assert swarm.propose('sign/1').status is Status.REFUSED
    assert task(AddTask(Task('after', 0.0, 0.0))) is Status.REFUSED
    assert task(CancelTask('before')) is Status.DECIDED
    for number in range(8):
        assert change(swarm, Delete(f'key/{number}')).status is Status.DECIDED
    swarm.run(11)
    assert change(swarm, Put('new', b'1')).status is Status.DECIDED


@produces('state-filling')
def test_finding_comes_before_the_state_is_full(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(state_limits, 'STATE_BYTES_MAX', 100_000)
    swarm = DecidingSwarm(consensus='snapshot_entries: 10', robots=1)
    for number in range(90):
        assert change(swarm, Put(f'key/{number}', bytes(1_000))).status is Status.DECIDED
        assert number > 60 or 'state-filling' not in swarm.codes()
    assert 'state-filling' in swarm.codes()


def test_additions_cannot_outrun_the_measurement(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(state_limits, 'STATE_BYTES_MAX', 100_000)
    monkeypatch.setattr(state_limits, 'SNAPSHOT_BYTES_MAX', 200_000)
    monkeypatch.setattr(snapshot_taker, 'STEP_WORK', 0)
    swarm = DecidingSwarm(robots=1)
    answers = [change(swarm, Put(f'key/{number}', bytes(10_000))) for number in range(30)]
    assert answers[-1].reason.startswith('OVERLOADED')
    assert len(encode_state(swarm.state())) <= 200_000


@produces('snapshot-failed')
def test_state_that_cannot_be_encoded_is_reported_and_the_robot_goes_on() -> None:
    swarm = DecidingSwarm(consensus='snapshot_entries: 10', robots=1)
    swarm.state().ledger.apply(1, 1, command('too long' * 100))
    assert all(swarm.propose('sign').status.answered for _ in range(12))
    assert 'snapshot-failed' in swarm.codes()
    assert swarm.ask(BackupRequest(1, True, SECOND), BackupResponse).status is Status.REFUSED


def test_steps_encode_the_state_of_their_beginning() -> None:
    swarm = DecidingSwarm(robots=1)
    change(swarm, Put('key', b'old'))
    swarm.propose('sign')
    expected = encode_state(swarm.state())
    steps = encode_state_in_steps(swarm.state())
    assert advance(steps, 1) is None
    change(swarm, Delete('key'))
    swarm.propose('sign', 'stop')
    assert advance(steps, 10**9) == expected


def test_large_state_is_compacted_sent_and_backed_up_while_the_log_goes_on() -> None:
    swarm = DecidingSwarm(consensus='snapshot_entries: 50, trailing_entries: 1')
    swarm.crash(swarm.followers[0])
    raft = swarm.world.runtime(swarm.first_leader)._core.raft
    while swarm.state().index < 50:
        change(swarm, Put(f'key/{swarm.state().index}', bytes(32_000)))
    assert swarm.propose('sign').status.answered
    assert raft._state.log.snapshot is None
    swarm.put(swarm.first_leader, BackupRequest(1, True, SECOND))
    swarm.run(0.5)
    assert len(raft._state.log.snapshot.data) > 2 * snapshot_taker.PART_BYTES
    (backup,) = [each for each in swarm.outputs if isinstance(each, BackupResponse)]
    swarm.world.start(swarm.followers[0])
    swarm.run(3)
    swarm.restart(swarm.followers[1])
    swarm.run(2)
    assert all(encode_state(swarm.state(robot)) == backup.state for robot in swarm.robots)
