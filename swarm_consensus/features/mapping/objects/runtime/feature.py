"""
Exchanges the pages of the shared object map between robots, and keeps its objects' subjects.

The objects are detected and matched outside this loop (features/mapping/objects/map), because that
takes longer than a step may.
"""

from __future__ import annotations

from swarm_consensus.core.decide.protocol.messages import RelayItem
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.fleet.site.object_places import ObjectPlaceListener
from swarm_consensus.features.mapping.objects.messages import (
    ObjectInput,
    ObjectPageNotification,
    ObjectPlacesUpdate,
    ObjectSubjectsUpdate,
)
from swarm_consensus.features.mapping.objects.settings import ObjectSettings

NAME = 'objects'
PAGES_MAX = 64
PAGE_BYTES_MAX = 8_192


class ObjectFeature(Feature):
    """Runtime feature that exchanges object map pages."""

    def __init__(self, core: Core) -> None:
        self._place_listener = core.shared(ObjectPlaceListener)
        self._carried = core.carried
        self._carried.listen(NAME, self._take)
        self._dropped = core.coordinator.dropped
        self._came: list[ObjectPageNotification] = []
        self._subject_prefix = f'{core.config.of(ObjectSettings).objects_subject}/object_'
        # None until the map has started; until then, any object may be on it.
        self._subjects: frozenset[str] | None = None
        core.coordinator.use.users.append(self._is_on_map)

    def _is_on_map(self, subject: str) -> bool:
        if self._subjects is None:
            return subject.startswith(self._subject_prefix)
        return subject in self._subjects

    def handle(self, request: ObjectInput, now_ns: int, outputs: list[Output]) -> None:
        """Queue new pages for the peers, or take the places or subjects on the map."""
        if isinstance(request, ObjectPlacesUpdate):
            self._place_listener.on_update(request.objects)
            return
        if isinstance(request, ObjectSubjectsUpdate):
            self._subjects = frozenset(request.subjects)
            return
        for number, page in request.pages:
            self._carried.put(NAME, str(number), page)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Forward the pages that have arrived."""
        outputs += self._came
        self._came.clear()

    def _take(self, item: RelayItem) -> bool:
        number = item.topic.rpartition('/')[2]
        if not number.isdecimal() or int(number) >= PAGES_MAX or len(item.body) > PAGE_BYTES_MAX:
            self._dropped['NO_PAGE'] += 1
            return False
        self._came.append(
            ObjectPageNotification(item.origin, item.incarnation, int(number), item.body)
        )
        return True
