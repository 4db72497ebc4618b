"""The places of map objects, which `objects` reports and `tasks` follows."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from swarm_consensus.core.base.values import value


@value
class ObjectPlace:
    """
    Position of a map object.

    :param id: user-facing id of the object.
    :param aliases: former ids of the object.
    """

    id: str
    aliases: tuple[str, ...]
    x_m: float
    y_m: float
    z_m: float


@dataclass(slots=True)
class ObjectPlaceListener:
    """Shared through `Core.shared`; `on_update` takes all objects of this robot's map."""

    on_update: Callable[[tuple[ObjectPlace, ...]], None] = lambda objects: None
