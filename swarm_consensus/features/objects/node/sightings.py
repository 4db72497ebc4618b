"""Conversion of the object map to sightings for recall, with local last-seen times."""

from __future__ import annotations

from swarm_consensus.features.objects.map.object_map import ObjectMap
from swarm_consensus.features.objects.node.convert import (
    Decided,
    label_scores,
    object_name,
    undecided,
)
from swarm_consensus.features.objects.perception.tracker import Tracks
from swarm_consensus.features.recall.store.sightings import ObjectSighting


def sightings_of(
    object_map: ObjectMap, tracks: Tracks, decided: Decided = undecided
) -> list[ObjectSighting]:
    """
    Return a sighting for each object in the map.

    :param tracks: this robot's tracks, as last passed to the map.
    """
    objects = object_map.objects()
    if objects is None:
        return []
    taken_for = object_map.taken_for()
    by_time = sorted(zip(tracks.last_seen_ns.tolist(), tracks.numbers.tolist(), strict=True))
    seen_ns = {taken_for[number]: time_ns for time_ns, number in by_time if number in taken_for}
    found = []
    for place, scores in enumerate(label_scores(objects, decided)):
        identity = objects.identities[place]
        label, confidence = next(iter(scores.items()), ('', float(objects.existence[place])))
        found.append(
            ObjectSighting(
                id=object_name(identity.id),
                label=label,
                position=tuple(objects.positions[place].tolist()),
                seen_ns=max(seen_ns.get(each, 0) for each in (identity.id, *identity.aliases)),
                confidence=min(1.0, confidence),
                size=tuple(objects.sizes[place].tolist()),
                moves=bool(objects.velocities[place].any()),
                aliases=tuple(map(object_name, identity.aliases)),
            )
        )
    return found
