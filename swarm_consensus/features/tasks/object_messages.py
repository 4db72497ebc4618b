"""Runtime inputs for tasks attached to map objects."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.runtime.feature_values import FeatureInput
from swarm_consensus.features.tasks.protocol.operations import AddTaskAtObject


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


@value
class ObjectPlacesUpdate(FeatureInput):
    """All objects currently in this robot's map; resent whenever the map changes."""

    objects: tuple[ObjectPlace, ...]


@value
class TaskAtObjectRequest(FeatureInput):
    """
    Local request to add a task at an object; answered by a TaskResponse.

    :param operation: the operation; its coordinates are ignored.
    """

    key: int
    operation: AddTaskAtObject
    request_id: str
    timeout_ns: int
