"""The map of objects that a recorded robot had, made again from what robots told of it."""

from __future__ import annotations

from collections.abc import Iterable

from swarm_consensus.nodes.object_messages import object_name
from swarm_consensus.nodes.object_pages import decode_page
from swarm_consensus.perception.errors import PerceptionError
from swarm_consensus.perception.object_map.object_map import MapSettings, ObjectMap
from swarm_consensus.recording.replay import ObjectPage
from swarm_consensus.transport.errors import MalformedError


def last_map(pages: Iterable[ObjectPage]) -> list[str]:
    """Return the objects that were there in the end, a line each."""
    pages = tuple(pages)
    robots = tuple(sorted({each.robot for each in pages}))
    # Nobody's own map: so all pages count alike.
    objects = ObjectMap(MapSettings('', robots), 1)
    for each in pages:
        try:
            page = decode_page(each.page)
            stamp_ns = page.stamp_us * 1000
            objects.receive(each.robot, each.incarnation, each.number, page, stamp_ns)
        except (MalformedError, PerceptionError):
            # The robot did without it, too, and has said so.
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
