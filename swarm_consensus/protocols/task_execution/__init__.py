"""
Task execution on one robot: availability, driving to the location and doing the work.

The caller supplies monotonic time in ns and calls the navigator and the work steps. These objects
only decide what to call and evaluate the results.
"""

from swarm_consensus.protocols.task_execution.duty import Duty, DutySettings
from swarm_consensus.protocols.task_execution.execution import (
    DRIVE,
    CallEnd,
    CancelCall,
    ExecutionInput,
    ExecutionOutcome,
    ExecutionPlan,
    ExecutionResult,
    StartCall,
    TaskExecution,
)
from swarm_consensus.protocols.task_execution.motion import MotionHistory

__all__ = [
    'DRIVE',
    'StartCall',
    'CallEnd',
    'CancelCall',
    'Duty',
    'DutySettings',
    'MotionHistory',
    'ExecutionOutcome',
    'ExecutionPlan',
    'ExecutionResult',
    'ExecutionInput',
    'TaskExecution',
]
