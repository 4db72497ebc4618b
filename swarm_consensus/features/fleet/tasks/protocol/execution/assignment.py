"""What the handler of a task receives, and what it may return."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.operations import ReportKind


@value
class AssignedTask:
    """
    A task assigned to this robot; the fields match msg/Task.msg.

    Its times are relative to the start order.

    :param award: number of the award that assigned the task to this robot.
    :param data: the data passed to `tasks.add`.
    :param step: `approach`, `pickup` or `dropoff` for a transport; x, y and z are this step's.
    :param location: name of the place; may be empty.
    :param heading: direction to face there, in rad; None for any.
    """

    task: str
    award: int
    x: float
    y: float
    z: float
    work: float
    worth: float
    payload: float
    capabilities: tuple[str, ...]
    robots: int
    opens_in: float
    closes_in: float
    deadline_in: float
    group: str
    order: int
    data: bytes = b''
    step: str = ''
    location: str = ''
    heading: float | None = None


@value
class TaskEnd:
    """
    Outcome of a task, which a `tasks.serve` handler may return.

    :param kind: `DONE`, even if a stop order arrived too late; `FAILED`; or `STOPPED`, which lets
        another robot take the task and does not count as a failure. After these two, the outcome
        of a pickup is unknown; `FAILED_UNTOUCHED` and `STOPPED_UNTOUCHED` say that the load is
        still in its place.
    :param reason: recorded with the task.
    """

    kind: ReportKind
    reason: str = ''
