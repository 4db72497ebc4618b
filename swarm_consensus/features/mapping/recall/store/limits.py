"""
The limits of a robot's memories, and which memories exceed them.

Automatic memories and notes, which are all that `remember` stores, have separate limits, so neither
evicts the other. Within each group, the kind that takes the most space loses its oldest memories.
"""

from __future__ import annotations

import numpy as np

from swarm_consensus.core.base.values import value
from swarm_consensus.features.mapping.recall.store.columns import Array, Columns

# A full group is trimmed by 1 %, because each deletion rewrites the index in RAM.
_TRIM_DIVISOR = 100


@value
class MemoryLimits:
    """The limits of one group of memories."""

    count_max: int
    bytes_max: int

    def excess(self, rows: Columns, group: Array) -> Array:
        """Return the rows to delete from the group that a mask selects, in that order."""
        places = np.flatnonzero(group)
        if len(places) <= self.count_max and rows['size'][places].sum() <= self.bytes_max:
            return places[:0]
        places = places[np.lexsort((-places, rows['folded_kind'][places]))]
        kinds = rows['folded_kind'][places]
        sizes = rows['size'][places]
        before = np.cumsum(sizes) - sizes
        newer_bytes_of_kind = before - before[np.searchsorted(kinds, kinds)]
        places = places[np.lexsort((-places, newer_bytes_of_kind))]
        fitting = np.searchsorted(
            np.cumsum(rows['size'][places]), _trimmed(self.bytes_max), 'right'
        )
        return places[min(int(fitting), _trimmed(self.count_max)) :][::-1]


def _trimmed(limit: int) -> int:
    return limit - limit // _TRIM_DIVISOR
