"""
Reidentification of a moving object that reappears after all robots lost it.

The first robot to see it decides, like a central tracker: by the likelihood that each lost object
is at that position, regardless of which robot saw it last. The track's previous object is also a
candidate, even if it had stopped or was lost too briefly for the peers to notice.
"""

from __future__ import annotations

from collections.abc import Collection

import numpy as np

from swarm_consensus.features.objects.map.association import AssociationSettings, returns
from swarm_consensus.features.objects.map.estimates import Estimates, joined
from swarm_consensus.features.objects.map.matching import Matched


def reidentified(
    settings: AssociationSettings, track: Estimates, before: Matched, seen: Collection[int]
) -> int:
    """
    Return the ID of the lost object that best matches a track, or 0 if it is likely new.

    :param before: the map just before the track was seen.
    :param seen: IDs of the objects that robots currently see elsewhere.
    """
    ids = np.array([each.id for each in before.identities], np.int64)[before.groups]
    itself = np.array(before.tracks.robots)[before.tracks.owners] == track.robots[track.owners[0]]
    itself &= before.tracks.numbers == track.numbers[0]
    lost = np.flatnonzero((before.tracks.astray | itself) & ~np.isin(ids, [0, *seen]))
    if not len(lost):
        return 0
    worth = returns(settings, joined([track, before.tracks.take(lost)]))
    return int(ids[lost[worth.argmax()]]) if worth.max() > 0.0 else 0
