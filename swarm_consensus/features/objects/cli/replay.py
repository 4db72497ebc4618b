"""Rebuilds a recorded robot's object map from the pages that the robots sent."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.recording.replay import RecordingHeader
from swarm_consensus.core.transport.errors import MalformedError
from swarm_consensus.features.objects.map.object_map import MapSettings, ObjectMap
from swarm_consensus.features.objects.messages import ObjectPageNotification, ObjectPagesUpdate
from swarm_consensus.features.objects.runtime.labels import object_name
from swarm_consensus.features.objects.runtime.pages import decode_page


def pages_in(begun: RecordingHeader, values: Iterable[object]) -> Iterator[ObjectPageNotification]:
    """Yield the pages among a step's inputs and outputs, including the recorded robot's own."""
    for each in values:
        if isinstance(each, ObjectPagesUpdate):
            for number, page in each.pages:
                yield ObjectPageNotification(begun.robot, begun.incarnation, number, page)
        elif isinstance(each, ObjectPageNotification):
            yield each


def last_map(pages: Iterable[ObjectPageNotification]) -> list[str]:
    """Return the objects in the final map, one line each."""
    pages = tuple(pages)
    robots = tuple(sorted({each.robot for each in pages}))
    # The map has no owning robot, so all pages are treated equally.
    objects = ObjectMap(MapSettings('', robots), 1)
    for each in pages:
        try:
            page = decode_page(each.page)
            stamp_ns = page.stamp_us * 1000
            objects.receive(each.robot, each.incarnation, each.number, page, stamp_ns)
        except (MalformedError, PerceptionError):
            # The robot also skipped this page and has already reported it.
            continue
    found = objects.objects()
    if found is None:
        return []
    return [
        f'  {object_name(identity.id)}: {found.label(place) or "?"} at '
        f'{", ".join(f"{each:.2f}" for each in found.positions[place].tolist())}, '
        f'seen by {", ".join(found.voters[place])}'
        for place, identity in enumerate(found.identities)
    ]
