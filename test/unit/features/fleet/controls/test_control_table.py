"""The control table under random operations."""

from random import Random

import pytest

from swarm_consensus.core.log.state.snapshots import encode_state, restore_state
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.fleet.tasks.protocol import control_values as values
from swarm_consensus.features.fleet.tasks.protocol import operations
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.commands import task_command
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    AddTaskWithPlaces,
    LoadResolution,
    LoadState,
    ResolveTransport,
    TaskPlace,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary_table import ItineraryCommand

ROBOTS = ('a', 'b')
PLACES = (TaskPlace(0.0, 0.0), TaskPlace(1.0, 0.0))
CONFIRMED = values.TaskTerms(confirm_pickup=True, confirm_dropoff=True)


def transport(name, terms=CONFIRMED, places=PLACES, **fields):
    add = operations.AddTask(Task(name, 0.0, 0.0, **fields))
    return values.AddTaskWithTerms(AddTaskWithPlaces(add, places), terms)


def random_operation(random, state):
    robot = random.choice(ROBOTS)
    if not state.tasks.live:
        return transport(f't{state.index}')
    (record,) = state.tasks.live.values()
    name = record.name
    award = random.choice([record.award, state.tasks.itineraries[name].since])
    usual = [
        operations.Renew(robot, 1, random.choice([0, 1000, 1000])),
        operations.Award(name, record.revision, ((robot, 1),)),
        operations.Report(name, award, robot, operations.ReportKind.DONE),
        values.ConfirmStep(name, random.choice(['', 'pickup', 'dropoff'])),
    ]
    rare = [
        operations.Report(name, award, robot, random.choice(list(operations.ReportKind))),
        operations.CancelTask(name),
        ResolveTransport(name, random.choice(list(LoadResolution))),
        values.ParkAll(random.random() < 0.3),
        values.OrderRobot(
            robot, random.choice(list(values.RobotAction)), random.choice([None, *PLACES])
        ),
        values.OrderProgress(
            robot, state.controls.order_index(robot), random.choice(list(values.OrderState))
        ),
        values.SetLocation(robot, random.choice([None, TaskPlace(1.0, 1.0, location='a')])),
        values.DropLocation(robot),
    ]
    return random.choice(usual if random.random() < 0.85 else rare)


def apply(state, operation):
    request_id = f'r{state.index}'
    if isinstance(operation, values.ControlOperation):
        command = values.ControlCommand(request_id, 0, state.index, operation)
    elif isinstance(operation, ResolveTransport):
        command = ItineraryCommand(request_id, 0, state.index, operation)
    else:
        command = task_command(request_id, operation, 0, state.index)
    return state.apply(state.index + 1, 1, b'', command)


@pytest.mark.parametrize('seed', range(5))
def test_only_a_person_moves_the_load_on_and_a_snapshot_changes_nothing(seed):
    random = Random(seed)
    state = FleetState()
    restored = FleetState()
    moved_by = set()
    for number in range(1500):
        operation = random_operation(random, state)
        before = dict(state.tasks.itineraries)
        assert apply(state, operation) == apply(restored, operation)
        for name, trip in before.items():
            load = state.tasks.itineraries[name].load
            if load is not trip.load and load in (LoadState.ON_ROBOT, LoadState.DELIVERED):
                moved_by.add(type(operation))
        if number % 100 == 0:
            restore_state(restored, encode_state(restored))
    assert moved_by - {ResolveTransport} == {values.ConfirmStep}
    assert encode_state(state) == encode_state(restored)


@pytest.mark.parametrize(
    ('terms', 'options', 'text'),
    [
        (CONFIRMED, {'places': PLACES[:1]}, 'only a transport'),
        (values.TaskTerms(confirm_timeout_ms=1), {}, 'needs a step'),
        (values.TaskTerms('a'), {'group': 'g'}, 'group'),
        (values.TaskTerms('a' * 128), {}, 'too long'),
    ],
)
def test_terms_must_fit_their_task(terms, options, text):
    with pytest.raises(ValueError, match=text):
        transport('t', terms, **options)
