"""One run of a mission: its engine, lifecycle and signals."""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Sequence
from typing import TYPE_CHECKING, Any

from swarm_consensus.features.fleet.missions.engine.commands import Engine
from swarm_consensus.features.fleet.missions.engine.course import Course
from swarm_consensus.features.fleet.missions.engine.signals import Signals
from swarm_consensus.features.fleet.site.locations import Location

if TYPE_CHECKING:
    from swarm_consensus.core.loop.interface.core import Core


class MissionExecution(Engine):
    """
    The engine with its lifecycle and signals; see `Engine` for the parameters.

    :ivar locations: this robot's locations. Robots may differ, so only side effects read them.
    :ivar core: this robot's runtime, also only for side effects.
    """

    def __init__(
        self, function: Callable[[Any, Any], Coroutine[Any, Any, object]], mission_id: str
    ) -> None:
        super().__init__(function, mission_id)
        self.locations: Sequence[Location] = ()
        self.core: Core | None = None
        self.course = Course(self)
        self.signals = Signals(self, self.course)
