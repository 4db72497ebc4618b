"""Rebuilds a recorded robot's object map from the pages that the robots sent."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

import msgspec

from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.loop.recording.content import RecordedStep
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings, ObjectMap
from swarm_consensus.features.mapping.objects.messages import ObjectPageNotification
from swarm_consensus.features.mapping.objects.runtime.labels import object_name
from swarm_consensus.features.mapping.objects.runtime.pages import decode_page


def pages_in(step: RecordedStep) -> Iterator[ObjectPageNotification]:
    """Yield the recorded robot's own pages of a step, and those that it received."""
    for fields in step.input_fields('ObjectPagesUpdate'):
        for number, page in msgspec.convert(fields[0], list[tuple[int, bytes]]):
            yield ObjectPageNotification(step.robot, step.incarnation, number, page)
    for fields in step.output_fields('ObjectPageNotification'):
        yield msgspec.convert(fields, ObjectPageNotification)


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
