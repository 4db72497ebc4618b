"""A task as clients see it."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.features.tasks.protocol.record import TaskStatus


@value
class TaskState:
    """The state of a task; the fields are those of msg/TaskState.msg."""

    task: str
    status: TaskStatus
    revision: int
    index: int
    award: int
    robots: tuple[str, ...]
    holders: tuple[str, ...]
    failures: int
    reason: str
    x: float = 0.0
    y: float = 0.0
    z: float = 0.0
