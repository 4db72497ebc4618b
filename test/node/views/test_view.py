"""The markers that view_node publishes about a real swarm for RViz and Foxglove."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any

from nav_msgs.msg import Odometry
import pytest
from swarm_testing.view_screen import Screen, start_view
from visualization_msgs.msg import Marker
import yaml

from swarm_consensus.client import SwarmClient
from swarm_consensus.core.ros.processes.node_commands import node_commands
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.msg import WorkerState
from swarm_consensus.views.view_spec import compose_view


def test_markers_show_robot_positions_and_follow_a_leader_change(
    swarm, probe, processes, repository: Path, tmp_path: Path
):
    text = 'swarm: test_swarm\nrobots: 3\nsubjects: {animal: }\n'
    text += f'site: {{map: {repository}/worlds/two_rooms/map.yaml}}\n'
    composed = parse_swarm(text, tmp_path / 'swarm.yaml')
    (command,) = node_commands([compose_view(composed)], tmp_path)
    variables = {**processes.environment, **command.environment}
    view = processes.start(list(command.arguments), command.label, variables)
    screen = Screen(probe)
    screen.wait_for(lambda: list(screen.places()) == swarm.names)
    leader = probe.leader()
    screen.wait_for(lambda: screen.leader() == leader)
    assert len(screen.layer('robots')) == 3 and len(set(screen.places().values())) == 3
    screen.wait_for(
        lambda: any(
            f'{leader} leads' in text and '3 of 3 robots heard' in text
            for text in screen.texts('headline')
        )
    )
    screen.wait_for(lambda: [len(each.points) for each in screen.layer('links')] == [6])

    # The node publishes every topic that swarm.rviz displays.
    published = dict(probe.node.get_publisher_names_and_types_by_node('view_node', '/'))
    rviz = yaml.safe_load((repository / 'config' / 'swarm.rviz').read_text())
    for display in rviz['Visualization Manager']['Displays']:
        if 'Topic' in display:
            kind = display['Class'].removeprefix('rviz_default_plugins/')
            message = (
                'nav_msgs/msg/OccupancyGrid' if kind == 'Map' else f'visualization_msgs/msg/{kind}'
            )
            assert published[display['Topic']['Value']] == [message]

    odometry = probe.publisher(Odometry, '/robot_2/odom')
    worker = probe.publisher(WorkerState, '/robot_3/worker')
    # Odometry in the robot's own frame is drawn relative to its initial position in the view.
    moved = Odometry()
    moved.header.frame_id = 'robot_2/odom'
    moved.pose.pose.position.x, moved.pose.pose.position.y = 0.25, -0.5
    began = screen.places()['robot_2']

    def come_along() -> bool:
        odometry.publish(moved)
        x, y = screen.places()['robot_2']
        return (x - began[0], y - began[1]) == pytest.approx((0.25, -0.5))

    screen.wait_for(come_along)
    moved.header.frame_id = 'map'
    moved.pose.pose.position.x, moved.pose.pose.position.y = 5.0, 6.0

    def stand_there() -> bool:
        odometry.publish(moved)
        worker.publish(WorkerState(on_duty=True, x=-4.0, y=3.0))
        there = screen.places()
        return (there['robot_2'], there['robot_3']) == ((5.0, 6.0), (-4.0, 3.0))

    screen.wait_for(stand_there)

    def believed() -> bool:
        for robot in swarm.names:
            probe.believe(robot, 'dog', probability=0.7)
        said = screen.texts('beliefs')
        return said.count('animal: dog 70 %') == 3 and any(
            text.startswith('animal: dog') for text in screen.texts('answers')
        )

    screen.wait_for(believed)

    async def add() -> None:
        async with SwarmClient.connect('robot_1') as client:
            assert (await client.tasks.add('paint', 1.0, 2.0)).done

    asyncio.run(add())

    def painted() -> bool:
        return any(
            each.type == Marker.CUBE and (each.pose.position.x, each.pose.position.y) == (1.0, 2.0)
            for each in screen.layer('tasks')
        )

    screen.wait_for(painted)
    assert any(text.startswith('paint: ') for text in screen.texts('tasks'))

    swarm.kill([leader])
    screen.wait_for(lambda: screen.leader() not in ('', leader))
    screen.wait_for(lambda: {'1 out of reach', '2 together, quorum'} <= set(screen.texts('parts')))

    # On shutdown, the node deletes its markers.
    assert view.interrupt() == 0
    screen.wait_for(lambda: not screen.layer('headline'))


@pytest.mark.parametrize(
    ('parameters', 'said'),
    [
        ({'odom': '/odom'}, "odom is '/odom': give a name relative to the namespace"),
        ({'odom': 'o dom'}, "odom is 'o dom': "),
        ({'frame_id': ''}, 'frame_id is empty: set it to the frame of the tasks'),
        ({'size': 0.0}, 'size is 0 m, but must be between 0.01 and 1000 m'),
    ],
)
def test_view_node_rejects_invalid_parameters(processes, parameters: dict[str, Any], said: str):
    view = start_view(processes, **parameters)
    assert view.wait() == 2
    assert f'cannot start: {said}' in view.output.replace('wrong parameters:\n  ', '')
