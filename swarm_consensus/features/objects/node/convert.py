"""Serialization of the object map as a standard Detection3DArray or an ObjectMap."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from swarm_consensus.core.decisions.types import Decision, Level, Status
from swarm_consensus.core.ros.cdr import CdrWriter
from swarm_consensus.features.objects.map.identities import Identity
from swarm_consensus.features.objects.map.matching import LikelyObjects
from swarm_consensus.features.objects.node.perception_messages import (
    LABEL_MIN,
    Things,
    things_to_serialized,
)

# Default confidence that a subject requires of its best label.
CONFIDENCE = 0.8
# Returns the swarm's decision for an object, or None.
Decided = Callable[[Identity], Decision | None]


def object_name(number: int) -> str:
    """Return the user-facing name of an object."""
    return f'object_{number}'


def undecided(identity: Identity) -> Decision | None:
    """Return None for every object; the default `Decided` callback."""
    return None


def label_scores(objects: LikelyObjects, decided: Decided) -> list[dict[str, float]]:
    """Return each object's label scores, highest first, weighted by its existence."""
    scores = []
    for identity, row, existence in zip(
        objects.identities, objects.beliefs[:, :-1], objects.existence.tolist(), strict=True
    ):
        decision = decided(identity)
        if decision is not None:
            # The subject's fusion may treat robots as independent, so cap its confidence by the
            # map's evidence.
            share = dict(zip(objects.labels, row.tolist(), strict=True)).get(decision.choice, 0.0)
            scores.append({decision.choice: existence * min(decision.confidence, share)})
            continue
        likely = [each for each in np.argsort(-row).tolist() if row[each] >= LABEL_MIN]
        scores.append({objects.labels[each]: existence * float(row[each]) for each in likely})
    return scores


def detections_to_serialized(
    objects: LikelyObjects, frame: str, decided: Decided = undecided
) -> bytes:
    """Return the Detection3DArray."""
    return things_to_serialized(
        Things(
            frame,
            objects.stamp_us * 1000,
            [object_name(each.id) for each in objects.identities],
            objects.positions,
            objects.covariances,
            label_scores(objects, decided),
            objects.sizes,
        )
    )


def map_to_serialized(
    objects: LikelyObjects | None, frame: str, stamp_ns: int, decided: Decided = undecided
) -> bytes:
    """
    Return the ObjectMap.

    :param objects: objects in the map; None if nothing is known yet.
    :param frame: frame of the map; '' if unknown.
    :param stamp_ns: stamp to use if `objects` is None.
    """
    writer = CdrWriter()
    writer.stamp_ns(stamp_ns if objects is None else objects.stamp_us * 1000)
    writer.text(frame)
    if objects is None:
        writer.number('I', 4, 0)
        return writer.data()
    writer.number('I', 4, len(objects))
    numbers = np.concatenate(
        (objects.positions, objects.covariances.reshape(-1, 9), objects.velocities, objects.sizes),
        axis=1,
    )
    for identity, scores, voters, row in zip(
        objects.identities, label_scores(objects, decided), objects.voters, numbers, strict=True
    ):
        writer.text(object_name(identity.id))
        writer.texts([object_name(each) for each in identity.aliases])
        writer.texts(list(scores))
        writer.number('I', 4, len(scores))
        if scores:
            writer.doubles(np.array(list(scores.values())))
        decision = decided(identity)
        sure = max(scores.values(), default=0.0) >= CONFIDENCE
        status = Status.DECIDED if sure else Status.LOW_CONFIDENCE
        writer.number('B', 1, Level.FUSED if decision is None else decision.level)
        writer.number('B', 1, status if decision is None else decision.status)
        writer.texts(voters)
        writer.doubles(row)
    return writer.data()
