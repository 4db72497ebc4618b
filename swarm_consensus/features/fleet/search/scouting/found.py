"""The objects that a search has found, according to one robot's map."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from swarm_consensus.features.fleet.search.protocol.rows import (
    FOUND_MAX,
    LIKELY_ABOVE,
    FoundObjects,
    QuestionRow,
    SearchRow,
    SeenObject,
)
from swarm_consensus.features.mapping.objects.runtime.labels import label_scores, object_name
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing

# The minimum probability of an object in the result of a search.
LISTED_MIN = 0.1


def is_wanted(search: SearchRow, seen: SeenObject) -> bool:
    """Return whether an object has the label of a search, and is in its area."""
    return search.label in ('', seen.label) and search.grid.contains(seen.x, seen.y)


def found_objects(
    search: SearchRow, sharing: MapSharing, questions: Sequence[QuestionRow]
) -> FoundObjects:
    """Return the wanted objects of the map, and the wanted weak tracks that have a question."""
    on_map = _objects_on_map(sharing, search.label)
    weak = [
        _weak_track(question)
        for question in questions
        if not question.phase.ended and not any(map(question.about.is_same, on_map))
    ]
    found = [x for x in on_map + weak if x.probability >= LISTED_MIN and is_wanted(search, x)]
    found.sort(key=lambda each: -each.probability)
    return FoundObjects(tuple(found[:FOUND_MAX]), len(found))


def differ_notably(first: FoundObjects, second: FoundObjects) -> bool:
    """Return whether a difference is worth a log entry; estimates change slightly all the time."""
    return set(map(_rounded, first.objects)) != set(map(_rounded, second.objects))


def _objects_on_map(sharing: MapSharing, wanted_label: str) -> list[SeenObject]:
    """Return all objects with the probability of a label; for '', of their likeliest label."""
    objects = sharing.map.objects()
    if objects is None:
        return []
    found = []
    for index, scores in enumerate(label_scores(objects, sharing.labels.decided)):
        name = object_name(objects.identities[index].id)
        label = wanted_label or next(iter(scores), '')
        probability = min(scores.get(label, 0.0), 1.0)
        found.append(SeenObject(name, label, probability, *objects.positions[index].tolist()))
    return found


def _weak_track(question: QuestionRow) -> SeenObject:
    """Return the object of a question; it never counts as likely, since it is not on the map."""
    probability = min(question.about.probability, LIKELY_ABOVE)
    return replace(question.about, id=question.name, probability=probability)


def _rounded(seen: SeenObject) -> SeenObject:
    """Return an object to a tenth of its probability and to a metre, without its height."""
    probability = round(seen.probability, 1)
    return replace(seen, probability=probability, x=round(seen.x), y=round(seen.y), z=0.0)
