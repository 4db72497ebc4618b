"""
Replicated state machine for the swarm's tasks: their holders and outcomes.

Deterministic: the state in `book.py` depends only on the sequence of operations, so equal logs
produce equal books. protocols/allocation decides which robot should get a task; this package
guarantees that the award is exclusive.
"""

from swarm_consensus.protocols.tasks.book import BookImage, TaskBook
from swarm_consensus.protocols.tasks.operations import (
    MOVES_MAX,
    REASON_CHARACTERS_MAX,
    TTL_MS_MAX,
    AddTask,
    AddTaskAtObject,
    AddTaskWithData,
    Award,
    CancelTask,
    MoveTasks,
    Operation,
    Renew,
    Report,
    ReportKind,
    TaskMove,
    TaskResult,
    TaskResultStatus,
)
from swarm_consensus.protocols.tasks.record import TaskRecord, TaskStatus

__all__ = [
    'MOVES_MAX',
    'REASON_CHARACTERS_MAX',
    'TTL_MS_MAX',
    'AddTask',
    'AddTaskAtObject',
    'AddTaskWithData',
    'Award',
    'BookImage',
    'CancelTask',
    'MoveTasks',
    'Operation',
    'Renew',
    'Report',
    'ReportKind',
    'TaskBook',
    'TaskMove',
    'TaskRecord',
    'TaskResult',
    'TaskResultStatus',
    'TaskStatus',
]
