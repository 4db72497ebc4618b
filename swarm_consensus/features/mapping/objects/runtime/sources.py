"""The robots' reports that each object of the map was fused from, for the event log."""

from __future__ import annotations

from collections import defaultdict
from typing import Any

import numpy as np

from swarm_consensus.features.mapping.objects.map.matching import Matched
from swarm_consensus.features.mapping.objects.runtime.labels import object_name


def object_sources(matched: Matched | None) -> dict[str, dict[str, Any]]:
    """Return further fields of the records in the stream `objects`, by the name of the object."""
    if matched is None:
        return {}
    tracks = matched.tracks
    # The last column holds all labels that the robot did not name.
    labels = (*tracks.labels, '')
    probabilities = tracks.beliefs.max(axis=1) / (1.0 + np.exp(-tracks.log_odds))
    reports: dict[int, list[dict[str, Any]]] = defaultdict(list)
    for group, owner, best, probability, position in zip(
        matched.groups.tolist(),
        tracks.owners.tolist(),
        tracks.beliefs.argmax(axis=1).tolist(),
        probabilities.round(4).tolist(),
        tracks.positions.round(3).tolist(),
        strict=True,
    ):
        reports[matched.identities[group].id].append(
            {
                'robot': tracks.robots[owner],
                'label': labels[best],
                'probability': probability,
                'position': position,
            }
        )
    distrusted = {each.robot: each.reason for each in matched.doubts}
    found = {}
    for identity, voters in zip(matched.objects.identities, matched.objects.voters, strict=True):
        deniers = {robot for robot, _, _ in matched.denials.get(identity.id, ())}
        found[object_name(identity.id)] = {
            'reports': reports[identity.id],
            'denied_by': sorted(deniers - {*voters}),
            'distrusted': distrusted,
        }
    return found
