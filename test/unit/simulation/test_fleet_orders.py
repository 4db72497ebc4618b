"""A simulated worker receives the same tasks as a real one does through ROS messages."""

from __future__ import annotations

from swarm_testing.floors import roadmap_of

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.tasks.client.worker import assigned_task
from swarm_consensus.features.fleet.tasks.messages import TaskRenewal, TaskRequest
from swarm_consensus.features.fleet.tasks.node.convert import go_to_message, step_to_message
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces, TaskPlace
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.simulation.fleet.fleet import KinematicFleet
from swarm_consensus.simulation.fleet.orders import task_of
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.robot_settings import settings_of


def test_each_step_of_a_transport_is_converted_as_on_a_real_robot():
    swarm = InProcessSwarm(settings_of(parse_swarm('{swarm: a, robots: 1}', 'a')))
    KinematicFleet(swarm, roadmap_of([], 4, 4), {'robot_1': (2.0, 2.0, 0.0)})
    renewals = {}

    def record(now_ns, robot, output):
        if isinstance(output, TaskRenewal):
            renewals[output.itinerary.step] = output

    swarm.listen(record)
    swarm.run_until_led()
    places = TaskPlace(2.0, 2.0, 0.5, 'dock', True, 0.0), TaskPlace(3.0, 2.0)
    add = AddTaskWithPlaces(AddTask(Task('load', 0.0, 0.0, work=0.5)), places)
    swarm.put('robot_1', TaskRequest(1, add, '', 10 * SECOND))
    swarm.run(8.0)
    assert list(renewals) == ['approach', 'pickup', 'dropoff']
    for go in renewals.values():
        step = step_to_message(go)
        assert task_of(go) == assigned_task(step.order, step)

    timed = Task('t', 1.0, 2.0, opens_ms=5000, closes_ms=6000, deadline_ms=7000, payload_kg=3.0)
    timed_record = replace(renewals['pickup'].record, task=timed)
    for clock_ms in (1000, 5500, 9000):
        go = TaskRenewal(timed_record, SECOND, clock_ms)
        assert task_of(go) == assigned_task(go_to_message(go, 1.0))
