"""Interlock between a robot's stops and the mission steps that run on it."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from swarm_consensus.core.runtime.events import Output


@dataclass(slots=True)
class StepInterlock:
    """
    Shared by StopFeature and MissionFeature, which each set their own callbacks.

    :param stopped: names of the stops active on this robot; '' if there are none.
    :param may_start: given the time, returns whether a step that is not harmless may start.
    :param on_change: called as soon as `stopped` has changed.
    :param busy: returns whether a step that is not harmless, or its orphaned goal, may be running.
    """

    stopped: str = ''
    may_start: Callable[[int], bool] = lambda now_ns: True
    on_change: Callable[[list[Output]], None] = lambda outputs: None
    busy: Callable[[], bool] = lambda: False
