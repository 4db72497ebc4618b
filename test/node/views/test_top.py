"""`swarm top` and its listener, with real robots over DDS."""

from __future__ import annotations

import asyncio
from contextlib import ExitStack
from dataclasses import replace

from builtin_interfaces.msg import Time
import pytest
from rclpy.qos import DurabilityPolicy, QoSProfile
from swarm_testing.commands import swarm as run_swarm
from swarm_testing.node_probe import NodeProbe
from swarm_testing.polling import wait_until
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.client import SwarmClient
from swarm_consensus.core.ros.convert import status_to_message
from swarm_consensus.msg import Decision, SwarmStatus
from swarm_consensus.views.live import swarm_observer
from swarm_consensus.views.live.listener import Listener
from swarm_consensus.views.values import SwarmView

LATCHED = QoSProfile(depth=10, durability=DurabilityPolicy.TRANSIENT_LOCAL)


@pytest.mark.soak
def test_top_snapshot_tracks_the_swarm_through_a_leader_kill(swarm, probe):
    """The snapshot tracks beliefs, a decision, a task, and the leader's death and return."""
    with Listener() as listener:
        seen = wait_until(listener.look, lambda s: s.parts == (tuple(swarm.names),) and s.leader)
        assert (seen.swarm, seen.has_quorum, seen.quorum_size) == ('test_swarm', True, 2)
        assert seen.leader == probe.leader()

        def believed(snapshot: SwarmView) -> bool:
            # Until DDS has matched the listener, only the robots receive the beliefs.
            for robot in swarm.names:
                probe.believe(robot, 'dog', probability=0.7)
            found = snapshot.subjects
            return bool(found and found[0].answer and len(found[0].beliefs) == 3)

        seen = wait_until(listener.look, believed)
        (subject,) = seen.subjects
        assert (subject.subject, subject.answer.choice, subject.at_one) == ('animal', 'dog', True)
        assert [belief.choice for belief in subject.beliefs] == ['dog'] * 3
        # Each robot reports on /diagnostics that it can see.
        wait_until(
            listener.look, lambda s: believed(s) and {row.sees for row in s.robots} == {'yes'}
        )
        seen = wait_until(listener.look, lambda s: len(s.decisions[-1].known_by) == 3)
        assert (seen.decisions[-1].choice, seen.decisions[-1].level) == ('dog', 'committed')

        async def add() -> None:
            async with SwarmClient.connect('robot_1') as client:
                assert (await client.tasks.add('paint', 1.0, 2.0)).done

        asyncio.run(add())
        seen = wait_until(listener.look, lambda s: s.work.tasks)
        (task,) = seen.work.tasks
        assert (task.task, task.status, task.place_m) == ('paint', 'OPEN', (1.0, 2.0, 0.0))

        leader = seen.leader
        swarm.kill([leader])
        rest = tuple(robot for robot in swarm.names if robot != leader)
        wait_until(
            listener.look,
            lambda s: (
                s.leader in rest
                and s.out_of_reach == (leader,)
                and s.parts == (rest,)
                and s.has_quorum
            ),
        )
        # The listener now fetches the tasks from another robot.
        wait_until(
            listener.look, lambda s: s.work.robot in rest and not s.work.problem and s.work.tasks
        )
        swarm.start(leader)
        seen = wait_until(listener.look, lambda s: s.parts == (tuple(swarm.names),))
        # Decisions that the robot republished at boot are not listed again.
        assert [line.subject for line in seen.decisions] == ['animal']


def test_listener_switches_from_a_stopped_swarm_to_a_running_one(ros_environment, monkeypatch):
    """A listener not bound to a swarm switches to a running one and shows its decisions."""
    monkeypatch.setattr(swarm_observer, 'ENDED_S', 2.0)
    robot = VirtualSwarm(1)
    robot.elect()
    with ExitStack() as stack:
        speakers = {}
        for name in ('old', 'new'):
            node = stack.enter_context(NodeProbe(f'/{name}_1', 'consensus_node'))
            speakers[name] = node.publisher(SwarmStatus, 'swarm_status', LATCHED)
            decisions = node.publisher(Decision, 'decision', LATCHED)
            decision = Decision(subject=name, choice=name, level=3, status=1, index=1)
            # Without a stamp, it would count as restored from a snapshot.
            decision.stamp.sec = 1
            decisions.publish(decision)

        def say(*names: str) -> None:
            for name in names:
                status = replace(robot.status('r1').status, swarm=name, robot=f'{name}_1')
                speakers[name].publish(status_to_message(status, Time()))

        listener, chosen = (stack.enter_context(Listener(name)) for name in ('', 'old'))
        wait_until(listener.look, lambda s: say('old') or s.swarm == 'old')
        seen = wait_until(listener.look, lambda s: say('old', 'new') or s.other_swarms)
        assert (seen.swarm, seen.other_swarms) == ('old', ('new',))
        seen = wait_until(listener.look, lambda s: say('new') or (s.swarm == 'new' and s.decisions))
        assert [line.choice for line in seen.decisions] == ['new']
        assert [row.robot for row in seen.robots] == ['new_1']
        assert chosen.look().swarm == 'old'


def test_top_reports_no_robots_and_rejects_an_invalid_period(ros_environment):
    code, out, error = run_swarm('top')
    assert (code, out) == (1, '') and error.startswith('no robot is heard on a swarm_status topic')
    assert 'ROS_AUTOMATIC_DISCOVERY_RANGE is' in error and '`swarm doctor`' in error
    assert run_swarm('top', '--period', '0') == (2, '', '--period is 0 s, give 0.05 to 60\n')
