"""The question whether a task may start as far as its dates go; `schedules` answers it."""

from __future__ import annotations

from collections.abc import Callable

from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord


class DateCheck:
    """
    Shared by the features of one robot.

    :ivar may_start: returns whether a task may be claimed or begun at a local time in ns.
    """

    def __init__(self) -> None:
        self.may_start: Callable[[TaskRecord, int], bool] = lambda record, now_ns: True
