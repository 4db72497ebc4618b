"""The timers of robots on simulated time run and pause with /clock."""

from __future__ import annotations

from importlib.util import find_spec

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.quorum_checks import without_quorum
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.sim_world import WorldTime, start_world
from swarm_testing.swarm_probe import DECIDED, NO_QUORUM, SwarmProbe

from swarm_consensus.msg import PresentAnswers

pytestmark = pytest.mark.skipif(find_spec('mujoco') is None, reason='needs the extra `sim`')

FACTOR = 3.0
# The election timeout is far longer than frame delays on a busy machine at three times real time.
PARAMETERS = {'use_sim_time': True, 'election_ticks': 60, 'name_probe': 0.3}


def pause_between_elections(probe: SwarmProbe, world_time: WorldTime) -> str:
    """Pause the time while all robots follow one leader, and return it."""

    def is_settled() -> bool:
        probe.wait_until_ready()
        world_time.stop()
        # An election that has begun needs no timers; each round lets it take one more step.
        for robot in 6 * probe.robots:
            probe.insist_on_reading(robot, linearizable=False)
        views = {(each.leader, each.term) for each in probe.statuses.values()}
        if len(views) == 1 and all(each.leader for each in probe.statuses.values()):
            return True
        world_time.go_on()
        return False

    probe.wait_for(lambda: world_time.now_s)
    probe.wait_for(is_settled)
    return probe.leader()


def test_robots_follow_sim_time_and_hold_no_election_while_it_is_paused(
    processes: ProcessGroup,
) -> None:
    robots = RobotProcesses(processes, 3, PARAMETERS)
    world = {
        'robots': robots.names,
        'real_time_factor': FACTOR,
        'camera_rate': 0.0,
        'scan_rate': 0.0,
        'odom_rate': 0.0,
    }
    robots.start_all()
    start_world(processes, world)
    with SwarmProbe(robots.names) as probe:
        world_time = WorldTime(probe)
        probe.wait_until_ready()
        assert (
            probe.proposed(probe.propose('robot_1', 'map', 'm1', timeout=WAIT_S)).status == DECIDED
        )
        # A follower may learn of the commit only with the next heartbeat, which needs time to run.
        probe.wait_for_decision('map')

        # Kill the leader while time is paused: no robot notices until time resumes.
        leader = pause_between_elections(probe, world_time)
        term = probe.statuses[leader].term
        left = [robot for robot in robots.names if robot != leader]
        robots.kill([leader])
        stood_s = world_time.now_s
        # At this speed, an election would be due after 0.8 s of wall time.
        probe.turn(2.5)
        assert {probe.statuses[robot].term for robot in left} == {term}
        assert {probe.statuses[robot].leader for robot in left} == {leader}
        assert world_time.now_s - stood_s < 0.5
        # Requests that need no timer still work while time is paused.
        answer = probe.read_result(probe.read(left[0], 'map', linearizable=False))
        assert [decision.choice for decision in answer.decisions] == ['m1']
        # A living robot goes on repeating its answers, so its programs keep them.
        repeats = []
        probe.node.create_subscription(PresentAnswers, f'/{left[0]}/answers', repeats.append, 10)
        probe.wait_for(lambda: sum(bool(each.answers) for each in repeats) >= 4)
        world_time.go_on()
        probe.wait_for(lambda: probe.leader(left) in left)
        assert all(probe.statuses[robot].term > term for robot in left)
        assert probe.proposed(probe.propose(left[0], 'map', 'm2', timeout=WAIT_S)).status == DECIDED

        # Deadlines also use simulated time.
        robots.kill([left[1]])
        probe.wait_for(lambda: without_quorum(probe, left[0]))
        world_time.stop()
        # Once it has answered, the robot has also caught up with /clock.
        probe.insist_on_reading(left[0], linearizable=False)
        proposal = probe.propose(left[0], 'map', 'm3', timeout=3.0)
        probe.turn(4.0)
        assert not proposal.done()
        world_time.go_on()
        assert probe.proposed(proposal).status == NO_QUORUM
