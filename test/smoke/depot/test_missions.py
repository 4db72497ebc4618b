"""Missions: durable workflows, whose code is in swarm_testing/mission_code.py."""

from __future__ import annotations

import json

from action_msgs.msg import GoalStatus
import pytest
from rclpy.action import ActionClient
from swarm_testing.mission_code import STEPS, mark_seen
from swarm_testing.mission_robots import ended
from swarm_testing.smoke_swarms import run_command

from swarm_consensus.action import RunMission
from swarm_consensus.client import MissionResultStatus, MissionStatus, NoAnswerError, Status


async def test_run_mission_reports_progress_and_returns_the_result(robot_1, tmp_path):
    """A mission reports every step, returns its result, and is not run again once ended."""
    goal = {'folder': str(tmp_path), 'takes': 0.05, 'paced': True}
    reports = []

    def on_progress(report):
        reports.append(report)
        mark_seen(tmp_path, report)

    run = await robot_1.run_mission('tour', 'ten_steps', goal, on_progress=on_progress)
    assert run.completed and run.mission.result == list(range(STEPS)), run
    assert run.raise_for_status() is run
    assert run.result is MissionResultStatus.DONE
    lengths = [each.history_length for each in reports]
    assert lengths == sorted(lengths) and len(set(lengths)) >= STEPS, lengths
    assert any('step, attempt 1' in way for each in reports for way in each.under_way)

    again = await robot_1.run_mission('tour', 'ten_steps', goal)
    assert again.mission == run.mission, 'it is the same mission'
    assert again.result is MissionResultStatus.EXISTS
    other = await robot_1.run_mission('tour', 'again', goal)
    assert (other.status, other.begun, other.mission) == (Status.REFUSED, False, None)
    assert "'tour' already exists with the code 'ten_steps'" in other.reason
    assert other.result is MissionResultStatus.EXISTS
    with pytest.raises(NoAnswerError, match='already exists with the code'):
        other.raise_for_status()

    broken = await robot_1.run_mission('broken_tour', 'ten_steps', {})
    assert broken.status is Status.DECIDED and not broken.completed, 'it has ended'
    assert (broken.mission.status, broken.mission.error) == (MissionStatus.FAILED, 'KeyError')


async def test_missions_are_queried_signalled_cancelled_and_forgotten(robot_1, tmp_path):
    goal = {'folder': str(tmp_path), 'takes': 0.05}
    assert (await robot_1.begin_mission('job/steps', 'ten_steps', goal)).done
    again = await robot_1.begin_mission('job/steps', 'ten_steps', goal)
    assert again.status is Status.REFUSED
    assert 'a mission with this name already exists' in again.reason
    assert (await ended(robot_1, 'job/steps')).missions[0].result == list(range(STEPS))
    assert (await robot_1.query_mission('job/steps', 'done')).answer == list(range(STEPS))
    assert 'there is no query' in (await robot_1.query_mission('job/steps', 'nothing')).reason

    assert (await robot_1.begin_mission('job/told', 'again', goal)).done
    assert (await robot_1.signal_mission('job/told', 'go', {'x': 1})).done
    assert (await ended(robot_1, 'job/told')).missions[0].result == {'x': 1}

    assert (await robot_1.begin_mission('job/undone', 'again', goal)).done
    assert (await robot_1.cancel_mission('job/undone', 'enough')).done
    mission = (await ended(robot_1, 'job/undone')).missions[0]
    assert (mission.status, mission.reason) == (MissionStatus.CANCELLED, 'enough')

    names = [each.mission for each in (await robot_1.missions('job/')).missions]
    assert names == ['job/steps', 'job/told', 'job/undone']
    assert 'knows no mission' in (await robot_1.mission('unknown')).reason
    assert (await robot_1.forget_mission('job/told')).done


async def test_a_mission_fails_if_its_ros_action_aborts(robot_1):
    goal = {'subject': 'sign/unseen', 'timeout': 0.5}
    mission = (await robot_1.run_mission('action', 'decide', goal)).mission
    assert (mission.status, mission.error) == (MissionStatus.FAILED, 'Aborted'), mission


def test_missions_commands_begin_signal_query_cancel_and_forget(tmp_path):
    def missions(line, expected_code=0):
        return run_command(f'swarm missions {line} --robot robot_2', expected_code)

    goal = json.dumps({'folder': str(tmp_path), 'takes': 0.0})
    missions(f"begin cli again '{goal}'")
    missions('signal cli go [1]')
    assert '[1]' in missions('wait cli')
    assert 'COMPLETED' in missions('list')
    assert "signal 'go' with [1]" in missions('show cli')
    assert 'not valid JSON' in missions('begin cli again {', 1)

    missions(f"begin cli_steps ten_steps '{goal}'")
    missions('wait cli_steps')
    assert json.loads(missions('query cli_steps done')) == list(range(STEPS))
    assert 'there is no query' in missions('query cli_steps nothing', 1)

    missions(f"begin cli_ended again '{goal}'")
    missions("cancel cli_ended 'too late'")
    error = missions('wait cli_ended', 1)
    assert 'CANCELLED' in error and 'too late' in error
    missions('forget cli_ended')
    assert "knows no mission 'cli_ended'" in missions('show cli_ended', 1)


def test_run_mission_action_returns_the_result_and_supports_cancellation(probe, tmp_path):
    """The action sends feedback and then the result; cancelling the goal cancels the mission."""
    goal = json.dumps({'folder': str(tmp_path), 'takes': 0.05, 'paced': True})
    client = ActionClient(probe.node, RunMission, '/robot_1/run_mission')
    probe.wait_for(client.server_is_ready)
    probe.wait_until_matched('robot_1')

    def send(**fields):
        states = []

        def on_feedback(message):
            states.append(message.feedback.state)
            mark_seen(tmp_path, states[-1])

        sent = client.send_goal_async(RunMission.Goal(**fields), on_feedback)
        probe.wait_for(sent.done)
        handle = sent.result()
        assert handle.accepted
        return handle, handle.get_result_async(), states

    _, result, states = send(mission='goal_1', name='ten_steps', input=goal)
    probe.wait_for(result.done)
    answer = result.result()
    assert answer.status == GoalStatus.STATUS_SUCCEEDED and answer.result.begun
    assert json.loads(answer.result.state.result) == list(range(STEPS))
    assert any('step, attempt 1' in way for state in states for way in state.under_way)
    _, result, _ = send(mission='goal_1', name='ten_steps', input=goal)
    probe.wait_for(result.done)
    assert result.result().status == GoalStatus.STATUS_SUCCEEDED, 'it is watched again'

    handle, result, states = send(mission='goal_2', name='again', input=goal)
    probe.wait_for(lambda: any(state.history_length >= 5 for state in states))
    # A reader that is matched late still gets the state of a mission that waits.
    late = probe.collect(RunMission.Impl.FeedbackMessage, '/robot_1/run_mission/_action/feedback')
    probe.wait_for(lambda: any(states.count(each.feedback.state) > 1 for each in late))
    handle.cancel_goal_async()
    probe.wait_for(result.done)
    answer = result.result()
    assert answer.status == GoalStatus.STATUS_CANCELED, answer
    assert 'the goal of its run_mission was cancelled' in answer.result.state.reason

    _, result, _ = send(mission='goal_3', name='again', input='{')
    probe.wait_for(result.done)
    assert not result.result().result.begun
    assert 'no JSON' in result.result().result.state.reason
