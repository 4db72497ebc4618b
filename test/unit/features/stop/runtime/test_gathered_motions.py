"""Many callers get the motions of all robots from the leader, and none that has expired."""

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.scale import Scale
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.stop.messages import StopRequest, StopResponse
from swarm_consensus.features.stop.protocol.messages import Motion, MotionQuery
from swarm_consensus.features.stop.protocol.survey import Survey


@pytest.mark.parametrize('has_silent_robot', [False, True])
def test_every_caller_learns_which_robots_are_at_rest(has_silent_robot):
    robots = [f'r{number}' for number in range(1, Scale.LARGE + 2)]
    own = {robot: {'stationary': True} for robot in robots}
    swarm = VirtualSwarm(len(robots), crowd=True, own=own)
    swarm.elect()
    swarm.run(2)
    if has_silent_robot:
        swarm.world.crash(robots[-1])
    keys = [swarm.request(robot, StopRequest, True, SECOND) for robot in robots[:-1]]
    swarm.run(1.1)
    last = None if has_silent_robot else Motion.AT_REST
    for key in keys:
        motions = {each.robot: each.motion for each in swarm.response(key, StopResponse).robots}
        assert motions == dict.fromkeys(robots, Motion.AT_REST) | {robots[-1]: last}


@pytest.mark.parametrize('delay_ticks', [-30, 0, 30])
def test_gathered_answer_expires_from_the_question_of_the_leader(delay_ticks):
    survey = Survey('a', 1, valid_ticks=50)
    question = survey.create_question(100)
    motions = {'b': Motion.AT_REST}
    survey.receive_gathered(MotionQuery('a', 0, question.number), delay_ticks, motions, 110)
    assert survey.motion_of('b', 0, 110) is None
    survey.receive_gathered(question, delay_ticks, motions, max(110, 100 + delay_ticks))
    assert survey.motion_of('b', question.number, 150 + delay_ticks) is Motion.AT_REST
    assert survey.motion_of('b', question.number, 151 + delay_ticks) is None
    assert survey.motion_of('b', question.number + 1, 150 + delay_ticks) is None
