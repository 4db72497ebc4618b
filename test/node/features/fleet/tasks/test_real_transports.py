"""Transports with real processes, through nav_worker."""

from __future__ import annotations

from rclpy.parameter import Parameter
from std_msgs.msg import String
from swarm_testing.nav_robot import Body, FaultyNavigator
from swarm_testing.node_probe import NodeProbe
from swarm_testing.robot_processes import LONG_DUTY, RobotProcesses

from swarm_consensus.client import Status
from swarm_consensus.features.fleet.tasks.worker.nav_worker import NavWorker
from swarm_consensus.msg import Task, TaskItinerary, TaskOrder, TaskPlace
from swarm_consensus.srv import AddTaskWithPlaces, ExplainWork, ResolveTransport

PLACES = [TaskPlace(x=1.5, location='inbound'), TaskPlace(x=3.0, location='shelf')]
TRANSPORT = AddTaskWithPlaces.Request(
    task=Task(task='pallet', capabilities=['lift']), places=PLACES, request_id='pallet'
)


def call(probe, kind, name, request, until=lambda answer: True):
    answers = []

    def answered():
        # A new client may miss the first response; each request here is idempotent or refused.
        answers.append(probe.call(kind, name, request, again=True))
        return until(answers[-1]) or probe.turn(0.2)

    probe.wait_for(answered)
    return answers[-1]


def decided(answer):
    return answer.status == Status.DECIDED


def test_nav_worker_works_at_both_ends_of_a_transport(processes):
    RobotProcesses(processes, 1, LONG_DUTY).start_all()
    works = ['lift=topic:lift:std_msgs/msg/String {data: "$step at $location"}']
    with NodeProbe('/robot_1') as probe:
        body, lifts, orders = Body(probe.node, 'robot_1'), [], []
        FaultyNavigator(probe.node, body)
        probe.node.create_subscription(String, 'lift', lambda x: lifts.append(x.data), 10)
        probe.node.create_subscription(TaskOrder, 'task_order', orders.append, 10)
        overrides = [Parameter('works', value=works), Parameter('localization_timeout', value=60.0)]
        worker = NavWorker(
            namespace='/robot_1', context=probe.context, parameter_overrides=overrides
        )
        probe.add(worker)
        worker.start()
        call(probe, AddTaskWithPlaces, 'add_task_with_places', TRANSPORT, decided)
        probe.wait_for(lambda: len(lifts) == 2)
        assert lifts == ['pickup at inbound', 'dropoff at shelf'] and body.x_m > 2.5
        read, done = ExplainWork.Request(task='pallet'), TaskItinerary.DELIVERED
        call(probe, ExplainWork, 'explain_work', read, lambda x: x.itineraries[0].load == done)
        assert not [each for each in orders if each.order == TaskOrder.GO]
        for resolution, reason in ((3, 'has ended'), (0, 'LoadResolution')):
            request = ResolveTransport.Request(task='pallet', resolution=resolution)
            assert reason in call(probe, ResolveTransport, 'resolve_transport', request).reason
        probe.wait_for(worker.leave())
        worker.end()
        worker.destroy_node()
