"""Tests of executing one task: the order of calls and the result of each outcome."""

from __future__ import annotations

from dataclasses import replace

import pytest

from swarm_consensus.features.tasks.protocol.execution.execution import (
    DRIVE,
    SECOND,
    CallEnd,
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


def test_it_drives_and_then_does_each_work_once() -> None:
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


def test_it_drives_after_a_task_that_moves_until_its_work_has_begun() -> None:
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
def test_no_work_is_begun_where_the_navigator_did_not_get_there(
    end: CallEnd, outcome: ExecutionOutcome
) -> None:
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
def test_a_work_that_does_not_succeed_is_a_failure(end: CallEnd) -> None:
    play = Play(WORKS)
    play.go(THERE)
    play.end(DRIVE, CallEnd.SUCCEEDED)
    play.go(THERE)
    play.end(1, end)
    assert play.go(THERE, 1.0) == []
    assert play.result == ExecutionResult(ExecutionOutcome.FAILED, f'scan {end.value}')


def test_a_navigator_that_lies_is_found_out() -> None:
    play = Play(WORKS)
    play.go(ON_ITS_WAY)
    play.end(DRIVE, CallEnd.SUCCEEDED)
    assert play.go(ExecutionInput(way_m=5.0, resting=True, moved_ns=0)) == []
    assert play.result == ExecutionResult(
        ExecutionOutcome.FAILED, 'the navigator has ended 5.0 m from the place'
    )


def test_a_robot_that_does_not_know_where_it_is_reports_nothing() -> None:
    play = Play(ExecutionPlan())
    play.go(THERE)
    play.end(DRIVE, CallEnd.SUCCEEDED)
    assert play.go(replace(THERE, way_m=None), 60.0) == []
    assert play.result is None
    play.go(THERE)
    assert play.result == ExecutionResult(ExecutionOutcome.DONE)


def test_a_robot_that_is_stuck_gives_up() -> None:
    play = Play(ExecutionPlan(stuck_ns=3 * SECOND))
    play.go(ON_ITS_WAY, 20.0)
    stands = ExecutionInput(way_m=5.0, resting=True, moved_ns=play.now_ns)
    assert play.go(stands, 2.9) == []
    assert CancelCall(DRIVE) in play.go(stands, 0.5)
    play.go(stands, 3.0)
    assert play.result == ExecutionResult(
        ExecutionOutcome.FAILED, 'the robot has not moved for 3 s on its way'
    )


def test_a_robot_that_is_told_to_stop_has_stopped_when_it_is_at_rest() -> None:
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
def test_a_robot_that_stands_has_stopped_though_its_navigator_is_silent(
    served: bool, seconds: float
) -> None:
    play = Play(WORKS)
    play.go(ON_ITS_WAY)
    play.execution.stop(play.now_ns)
    play.go(ON_ITS_WAY)
    assert play.result is None
    play.go(replace(THERE, served=served), seconds)
    assert play.result == ExecutionResult(ExecutionOutcome.HANDED_BACK, 'told to stop')


def test_what_was_done_when_it_was_told_to_stop_is_done() -> None:
    play = Play(ExecutionPlan(works=('pick',)))
    play.go(THERE)
    play.end(DRIVE, CallEnd.SUCCEEDED)
    play.go(THERE)
    play.execution.stop(play.now_ns)
    assert play.go(THERE) == [CancelCall(1)]
    play.end(1, CallEnd.SUCCEEDED)
    play.go(THERE)
    assert play.result == ExecutionResult(ExecutionOutcome.DONE)


def test_work_waits_for_its_window_and_takes_its_time() -> None:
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
def test_a_robot_keeps_its_task_while_it_is_seen_moving(call: int, end: CallEnd) -> None:
    play = at_call(call)
    play.end(call, end)
    play.go(ON_ITS_WAY, 60.0)
    for _ in range(10):
        play.go(replace(ON_ITS_WAY, turned_ns=play.now_ns), 1.0)
    assert play.result is None and 'still moves' in play.execution.overdue
    play.go(THERE)
    assert play.result is not None


@pytest.mark.parametrize('taken_over', [False, True])
def test_a_robot_that_is_not_seen_or_has_another_goal_gives_its_task_up(taken_over: bool) -> None:
    play = at_call(DRIVE)
    play.end(DRIVE, CallEnd.CANCELLED)
    for _ in range(3):
        moving = replace(ON_ITS_WAY, moved_ns=play.now_ns, taken_over=True)
        play.go(moving if taken_over else replace(ON_ITS_WAY, way_m=None), 1.0)
    assert play.result is not None


@pytest.mark.parametrize(
    ('call', 'outcome'), [(1, ExecutionOutcome.HANDED_BACK), (2, ExecutionOutcome.FAILED)]
)
def test_a_missing_server_counts_only_after_work_was_done(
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
