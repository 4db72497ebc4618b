"""Tests of executing one task: the order of calls and the result of each outcome."""

from __future__ import annotations

from dataclasses import replace

import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.tasks.protocol.execution.execution import (
    DRIVE,
    CancelCall,
    Effect,
    ExecutionInput,
    ExecutionOutcome,
    ExecutionPlan,
    ExecutionResult,
    StartCall,
    TaskExecution,
)

THERE = ExecutionInput(way_m=0.1, resting=True, moved_ns=0)
ON_ITS_WAY = ExecutionInput(way_m=5.0, resting=False, moved_ns=0)
WORKS = ExecutionPlan(works=('scan', 'pick'))


class Play:
    """Driver that executes a plan in steps of 0.1 s."""

    def __init__(self, plan: ExecutionPlan) -> None:
        self.now_ns = 7 * SECOND
        self.execution = TaskExecution(plan, self.now_ns)

    def go(self, sight: ExecutionInput, seconds: float = 0.1) -> list[Effect]:
        """Advance time with `sight` as the robot's observed state."""
        effects = []
        for _ in range(max(1, round(seconds * 10))):
            self.now_ns += SECOND // 10
            moved = replace(sight, moved_ns=self.now_ns) if sight is ON_ITS_WAY else sight
            effects += self.execution.step(self.now_ns, moved)
        return effects

    def end(self, call: int, end: CallEnd, reason: str = '') -> None:
        self.execution.ended(call, end, reason)

    @property
    def result(self) -> ExecutionResult | None:
        return self.execution.result


def test_execution_drives_then_runs_each_work_once() -> None:
    play = Play(WORKS)
    assert play.go(THERE, 1.0) == [StartCall(DRIVE)]
    for call in (0, 1):
        play.end(call, CallEnd.SUCCEEDED)
        # A duplicate or late result is ignored.
        play.end(call, CallEnd.ABORTED)
        assert play.go(THERE, 1.0) == [StartCall(call + 1)]
        assert play.result is None
    play.end(2, CallEnd.SUCCEEDED)
    assert play.go(THERE, 1.0) == []
    assert play.result == ExecutionResult(ExecutionOutcome.DONE)


def test_execution_follows_moving_task_until_work_starts() -> None:
    play = Play(WORKS)
    assert play.go(ON_ITS_WAY) == [StartCall(DRIVE)]
    play.execution.follow()
    assert play.go(ON_ITS_WAY, 1.0) == [StartCall(DRIVE)]
    # The task moves just as the robot arrives.
    play.end(DRIVE, CallEnd.SUCCEEDED)
    play.execution.follow()
    assert play.go(ON_ITS_WAY) == [StartCall(DRIVE)]
    play.end(DRIVE, CallEnd.SUCCEEDED)
    assert play.go(THERE) == [StartCall(1)]
    play.execution.follow()
    assert play.go(THERE, 1.0) == []
    # A robot that is stopping does not follow the task.
    play = Play(WORKS)
    play.go(ON_ITS_WAY)
    play.execution.follow()
    play.execution.stop(play.now_ns)
    assert play.go(ON_ITS_WAY) == [CancelCall(DRIVE)]


@pytest.mark.parametrize(
    ('end', 'outcome'),
    [
        (CallEnd.ABORTED, ExecutionOutcome.FAILED),
        (CallEnd.ROBOT_FAULT, ExecutionOutcome.HANDED_BACK),
        (CallEnd.REJECTED, ExecutionOutcome.HANDED_BACK),
        (CallEnd.CANCELLED, ExecutionOutcome.HANDED_BACK),
        (CallEnd.LOST, ExecutionOutcome.HANDED_BACK),
    ],
)
def test_work_does_not_start_if_navigation_fails(end: CallEnd, outcome: ExecutionOutcome) -> None:
    play = Play(WORKS)
    play.go(ON_ITS_WAY)
    play.end(DRIVE, end, 'a wall')
    assert play.go(ON_ITS_WAY) == []
    # The robot is still moving.
    assert play.result is None
    play.go(THERE)
    assert play.result == ExecutionResult(outcome, f'the navigator {end.value}: a wall')


@pytest.mark.parametrize(
    'end', [CallEnd.REJECTED, CallEnd.ABORTED, CallEnd.CANCELLED, CallEnd.LOST]
)
def test_unsuccessful_work_fails_task(end: CallEnd) -> None:
    play = Play(WORKS)
    play.go(THERE)
    play.end(DRIVE, CallEnd.SUCCEEDED)
    play.go(THERE)
    play.end(1, end)
    assert play.go(THERE, 1.0) == []
    assert play.result == ExecutionResult(ExecutionOutcome.FAILED, f'scan {end.value}')


def test_third_success_far_from_goal_fails_task() -> None:
    play = Play(WORKS)
    for _ in range(3):
        assert play.go(ON_ITS_WAY) == [StartCall(DRIVE)]
        play.end(DRIVE, CallEnd.SUCCEEDED)
    assert play.go(ExecutionInput(way_m=5.0, resting=True, moved_ns=0)) == []
    assert play.result == ExecutionResult(
        ExecutionOutcome.FAILED, 'the navigator has ended 5.0 m from the place'
    )


def test_execution_withholds_result_while_position_is_unknown() -> None:
    play = Play(ExecutionPlan())
    play.go(THERE)
    play.end(DRIVE, CallEnd.SUCCEEDED)
    assert play.go(replace(THERE, way_m=None), 60.0) == []
    assert play.result is None
    play.go(THERE)
    assert play.result == ExecutionResult(ExecutionOutcome.DONE)


def test_stuck_robot_fails_task_after_timeout() -> None:
    play = Play(ExecutionPlan(stuck_ns=3 * SECOND))
    play.go(ON_ITS_WAY, 20.0)
    stands = ExecutionInput(way_m=5.0, resting=True, moved_ns=play.now_ns)
    assert play.go(stands, 2.9) == []
    assert CancelCall(DRIVE) in play.go(stands, 0.5)
    play.go(stands, 3.0)
    assert play.result == ExecutionResult(
        ExecutionOutcome.FAILED, 'the robot has not moved for 3 s on its way'
    )


def test_stopped_task_is_handed_back_once_robot_is_at_rest() -> None:
    play = Play(WORKS)
    play.go(ON_ITS_WAY)
    play.execution.stop(play.now_ns)
    # The cancellation is repeated for as long as the robot moves, even without a response.
    assert play.go(ON_ITS_WAY, 10.0).count(CancelCall(DRIVE)) == 20
    play.end(DRIVE, CallEnd.CANCELLED)
    play.go(ON_ITS_WAY)
    assert play.result is None
    play.go(THERE)
    assert play.result == ExecutionResult(ExecutionOutcome.HANDED_BACK, 'told to stop')


@pytest.mark.parametrize(('served', 'seconds'), [(False, 0.1), (True, 2.2)])
def test_stop_completes_at_rest_without_navigator_response(served: bool, seconds: float) -> None:
    play = Play(WORKS)
    play.go(ON_ITS_WAY)
    play.execution.stop(play.now_ns)
    play.go(ON_ITS_WAY)
    assert play.result is None
    play.go(replace(THERE, served=served), seconds)
    assert play.result == ExecutionResult(ExecutionOutcome.HANDED_BACK, 'told to stop')


def test_work_completed_during_stop_is_reported_done() -> None:
    play = Play(ExecutionPlan(works=('pick',)))
    play.go(THERE)
    play.end(DRIVE, CallEnd.SUCCEEDED)
    play.go(THERE)
    play.execution.stop(play.now_ns)
    assert play.go(THERE) == [CancelCall(1)]
    play.end(1, CallEnd.SUCCEEDED)
    play.go(THERE)
    assert play.result == ExecutionResult(ExecutionOutcome.DONE)


def test_work_respects_time_window_and_duration() -> None:
    play = Play(ExecutionPlan(opens_ns=5 * SECOND, closes_ns=6 * SECOND, stay_ns=3 * SECOND))
    play.go(THERE)
    play.end(DRIVE, CallEnd.SUCCEEDED)
    play.go(THERE, 7.7)
    assert play.result is None
    play.go(THERE, 0.5)
    assert play.result == ExecutionResult(ExecutionOutcome.DONE)
    late = Play(ExecutionPlan(closes_ns=SECOND))
    late.go(THERE, 1.5)
    late.end(DRIVE, CallEnd.SUCCEEDED)
    late.go(THERE)
    assert late.result == ExecutionResult(
        ExecutionOutcome.FAILED, 'it was too late to begin the work'
    )


def at_call(call: int) -> Play:
    play = Play(WORKS)
    play.go(THERE)
    for earlier in range(call):
        play.end(earlier, CallEnd.SUCCEEDED)
        play.go(THERE)
    return play


@pytest.mark.parametrize('call', [DRIVE, 1])
@pytest.mark.parametrize('end', [CallEnd.ABORTED, CallEnd.CANCELLED, CallEnd.LOST])
def test_robot_keeps_task_while_still_moving(call: int, end: CallEnd) -> None:
    play = at_call(call)
    play.end(call, end)
    play.go(ON_ITS_WAY, 60.0)
    for _ in range(10):
        play.go(replace(ON_ITS_WAY, turned_ns=play.now_ns), 1.0)
    assert play.result is None and 'still moves' in play.execution.overdue
    play.go(THERE)
    assert play.result is not None


@pytest.mark.parametrize('taken_over', [False, True])
def test_task_is_given_up_if_robot_is_unobserved_or_has_another_goal(taken_over: bool) -> None:
    play = at_call(DRIVE)
    play.end(DRIVE, CallEnd.CANCELLED)
    for _ in range(3):
        moving = replace(ON_ITS_WAY, moved_ns=play.now_ns, taken_over=True)
        play.go(moving if taken_over else replace(ON_ITS_WAY, way_m=None), 1.0)
    assert play.result is not None


@pytest.mark.parametrize(
    ('call', 'outcome'), [(1, ExecutionOutcome.HANDED_BACK), (2, ExecutionOutcome.FAILED)]
)
def test_missing_server_fails_task_only_after_work_was_done(
    call: int, outcome: ExecutionOutcome
) -> None:
    play = at_call(call)
    play.end(call, CallEnd.ROBOT_FAULT)
    play.go(THERE)
    assert play.result is not None and play.result.outcome is outcome


@pytest.mark.parametrize(('recoveries', 'limit_s'), [(0, 30), (4, 70), (1000, 300)])
def test_recoveries_extend_the_stuck_timeout_up_to_a_limit(recoveries: int, limit_s: int) -> None:
    play = at_call(DRIVE)
    stands = replace(THERE, way_m=5.0)
    for number in range(limit_s // 10):
        assert play.go(stands, 10.0) == []
        if number < recoveries:
            stands = replace(stands, recovered_ns=play.now_ns)
    assert play.go(stands) == [CancelCall(DRIVE)]
