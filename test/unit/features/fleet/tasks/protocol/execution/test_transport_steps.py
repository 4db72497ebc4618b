"""What the execution of a transport's step does, and what it says about the load."""

from __future__ import annotations

import pytest

from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.tasks.protocol.execution.execution import (
    DRIVE,
    ExecutionInput,
    ExecutionOutcome,
    ExecutionPlan,
    StartCall,
    TaskExecution,
)

THERE = ExecutionInput(way_m=0.0, resting=True, moved_ns=0)


def test_approach_does_no_work():
    run = TaskExecution(ExecutionPlan(works=('lift',), stay_ns=9, step='approach'), 0)
    assert run.step(0, THERE) == [StartCall(DRIVE)]
    run.ended(DRIVE, CallEnd.SUCCEEDED)
    assert run.step(1, THERE) == [] and run.result.outcome is ExecutionOutcome.DONE


@pytest.mark.parametrize(
    ('ends', 'untouched'),
    [
        ([CallEnd.REJECTED], True),
        ([CallEnd.ROBOT_FAULT], True),
        ([CallEnd.ABORTED], False),
        ([CallEnd.LOST], False),
        ([CallEnd.SUCCEEDED, CallEnd.REJECTED], False),
    ],
)
def test_load_is_untouched_only_if_no_work_has_begun(ends, untouched):
    run = TaskExecution(ExecutionPlan(works=('lift', 'clamp'), step='pickup'), 0)
    assert run.untouched
    for call, end in enumerate(ends, 1):
        assert run.step(call, THERE) == [StartCall(call)]
        run.ended(call, end)
    run.step(9, THERE)
    assert run.result is not None and run.untouched is untouched
