"""Object positions reported to the runtime, for tasks located at objects."""

from __future__ import annotations

import math

from swarm_consensus.features.objects.map.identities import Identity
from swarm_consensus.features.objects.map.matching import LikelyObjects
from swarm_consensus.features.objects.node.convert import object_name
from swarm_consensus.features.tasks.object_messages import ObjectPlace, ObjectPlacesUpdate

PERIOD_S, MOVED_M = 0.5, 0.1


class ObjectPlaces:
    """Reports ID changes immediately, and movements at most every PERIOD_S."""

    def __init__(self) -> None:
        self._told: dict[str, ObjectPlace] = {}
        self._identities: tuple[Identity, ...] = ()
        self._due_s = -math.inf

    def news(self, objects: LikelyObjects | None, now_s: float) -> ObjectPlacesUpdate | None:
        """
        Return an update for the runtime, or None if nothing has changed.

        :param now_s: steady clock time.
        """
        if objects is None or (now_s < self._due_s and objects.identities == self._identities):
            return None
        self._identities, self._due_s = objects.identities, now_s + PERIOD_S
        places = {}
        for identity, position in zip(objects.identities, objects.positions.tolist(), strict=True):
            name = object_name(identity.id)
            aliases = tuple([object_name(each) for each in identity.aliases])
            places[name] = ObjectPlace(name, aliases, *position)
        if places.keys() == self._told.keys() and not any(
            _differs(self._told[name], place) for name, place in places.items()
        ):
            return None
        self._told = places
        return ObjectPlacesUpdate(tuple(places.values()))


def _differs(before: ObjectPlace, now: ObjectPlace) -> bool:
    moved_m = math.dist((before.x_m, before.y_m, before.z_m), (now.x_m, now.y_m, now.z_m))
    return moved_m > MOVED_M or before.aliases != now.aliases
