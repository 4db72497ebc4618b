"""
Which moving object it is that comes into view after all robots had lost it.

The robot that sees it first decides, as one tracker with all detections would: by how likely each
lost object is to be there, whoever saw it last. What its own track was until now is one of them,
also if that had stopped, or was lost too briefly for the others to hear of it.
"""

from __future__ import annotations

from collections.abc import Collection

import numpy as np

from swarm_consensus.perception.object_map.association import AssociationSettings, returns
from swarm_consensus.perception.object_map.estimates import Estimates, joined
from swarm_consensus.perception.object_map.matching import Matched


def reidentified(
    settings: AssociationSettings, track: Estimates, before: Matched, seen: Collection[int]
) -> int:
    """
    Return the id of the lost object that a track most likely is; 0: it is rather a new one.

    :param before: the map just before the track was seen.
    :param seen: ids of the objects that robots see elsewhere.
    """
    ids = np.array([each.id for each in before.identities], np.int64)[before.groups]
    itself = np.array(before.tracks.robots)[before.tracks.owners] == track.robots[track.owners[0]]
    itself &= before.tracks.numbers == track.numbers[0]
    lost = np.flatnonzero((before.tracks.astray | itself) & ~np.isin(ids, [0, *seen]))
    if not len(lost):
        return 0
    worth = returns(settings, joined([track, before.tracks.take(lost)]))
    return int(ids[lost[worth.argmax()]]) if worth.max() > 0.0 else 0
