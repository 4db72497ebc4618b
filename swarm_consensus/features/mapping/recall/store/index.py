"""
In-memory search index of the memories; a search scans all of them.

For 100,000 memories with 384-dimensional vectors, an exact search takes about 20 ms and 150 MB. A
memory's score does not depend on other memories, so scores from different robots are comparable.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence, Set
from hashlib import blake2b
from itertools import compress
import math

import numpy as np

from swarm_consensus.core.base.names import folded
from swarm_consensus.features.mapping.recall.protocol.messages import (
    OBJECT_KIND,
    SCORE,
    SCORE_TIE,
    Found,
    Grouping,
    Memory,
    Query,
)
from swarm_consensus.features.mapping.recall.settings import KindRules
from swarm_consensus.features.mapping.recall.store.columns import Array, Columns
from swarm_consensus.features.mapping.recall.store.limits import MemoryLimits

# Weight of word matches relative to semantic similarity.
WORDS_WEIGHT = 0.3
# Texts that score below this are unrelated.
SCORE_MIN = 0.15


def event_hash(event: str) -> int:
    """Return the hash that identifies the same event across robots."""
    if not event:
        return 0
    return int.from_bytes(blake2b(event.encode(), digest_size=8).digest(), 'little')


class Index:
    """
    Index of a robot's memories and their relations, sorted by number.

    :param size: vector dimension; 0 if there is no language model.
    """

    def __init__(self, size: int) -> None:
        self._names: dict[str, int] = {'': 0}
        self._rows = Columns(
            number=np.empty(0, np.int64),
            time_ns=np.empty(0, np.int64),
            place=np.empty((0, 2)),
            kind=np.empty(0, np.int32),
            folded_kind=np.empty(0, np.int32),
            about=np.empty(0, np.int32),
            event=np.empty(0, np.uint64),
            thing=np.empty(0, np.uint64),
            confidence=np.empty(0),
            gone=np.empty(0, bool),
            is_note=np.empty(0, bool),
            size=np.empty(0, np.int64),
            vector=np.empty((0, size), np.float32),
        )
        self._edges = Columns(
            number=np.empty(0, np.int64), name=np.empty(0, np.int32), target=np.empty(0, np.int32)
        )

    def __len__(self) -> int:
        return len(self._rows)

    @property
    def numbers(self) -> Array:
        """Return the numbers of all memories."""
        return self._rows['number']

    def add(
        self, memories: Sequence[Memory], vectors: Array | None, usage: Sequence[Sequence[int]]
    ) -> None:
        """
        Add memories whose numbers are higher than all existing ones.

        :param usage: for each memory, whether it is a note, and its size on disk.
        """
        self._rows.add(
            len(memories),
            number=[each.number for each in memories],
            time_ns=[each.time_ns for each in memories],
            place=[each.place or (math.nan, math.nan) for each in memories],
            kind=[self._name(each.kind) for each in memories],
            folded_kind=[self._name(folded(each.kind)) for each in memories],
            about=[self._name(each.about) for each in memories],
            event=[event_hash(each.event) for each in memories],
            thing=[event_hash(each.about and f'{each.kind}\0{each.about}') for each in memories],
            confidence=[each.confidence for each in memories],
            gone=[each.gone for each in memories],
            is_note=[is_note for is_note, _ in usage],
            size=[size for _, size in usage],
            vector=0.0 if vectors is None else vectors,
        )
        edges = [(each.number, relation) for each in memories for relation in each.relations]
        self._edges.add(
            len(edges),
            number=[number for number, _ in edges],
            name=[self._name(each.name) for _, each in edges],
            target=[self._name(each.target) for _, each in edges],
        )

    def _name(self, name: str) -> int:
        """Return the integer ID of a name."""
        return self._names.setdefault(name, len(self._names))

    def _is_one_of(self, column: Array, names: Iterable[str]) -> Array:
        return np.isin(column, [self._names[name] for name in names if name in self._names])

    def size_of(self, numbers: Collection[int]) -> int:
        """Return the size of some memories on disk."""
        return int(self._rows['size'][np.isin(self.numbers, list(numbers))].sum())

    def forget(self, numbers: Collection[int]) -> None:
        """Remove memories from the index."""
        for table in (self._rows, self._edges):
            table.keep(~np.isin(table['number'], list(numbers)))
        self._forget_names()

    def _forget_names(self) -> None:
        """Drop the names of deleted memories once they are a quarter of all names."""
        columns = [
            *(self._rows[name] for name in ('kind', 'folded_kind', 'about')),
            *(self._edges[name] for name in ('name', 'target')),
        ]
        used = np.zeros(len(self._names), bool)
        for column in columns:
            used[column] = True
        if used.mean() <= 0.75:
            new_ids = np.cumsum(used) - 1
            for column in columns:
                column[:] = new_ids[column]
            self._names = {x: at for at, x in enumerate(compress(self._names, used.tolist()))}

    def expired(self, rules: Mapping[str, KindRules], now_ns: int) -> list[int]:
        """Return the numbers of the memories that are older than their kind is kept."""
        gone = np.zeros(len(self), bool)
        for kind, each in rules.items():
            if each.keep_ns:
                too_old = self._rows['time_ns'] < now_ns - each.keep_ns
                gone |= (self._rows['folded_kind'] == self._name(folded(kind))) & too_old
        return list(map(int, self.numbers[gone]))

    def excess(self, limits: MemoryLimits, *, notes: bool) -> list[int]:
        """Return the numbers of the notes, or of the other memories, that exceed the limits."""
        places = limits.excess(self._rows, self._rows['is_note'] == notes)
        return list(map(int, self.numbers[places]))

    # -- searching ---------------------------------------------------------------------------------

    def may_know(self, robots: Set[str], rules: Mapping[str, KindRules], now_ns: int) -> Array:
        """Return a mask of the memories that may be shared with all of the given robots."""
        known = np.ones(len(self), bool)
        for kind, each in rules.items() if robots else ():
            of_kind = self._rows['folded_kind'] == self._name(folded(kind))
            hidden = np.full(len(self), not each.allows(robots))
            if each.shared_after_ns:
                hidden |= self._rows['time_ns'] > now_ns - each.shared_after_ns
            if each.private_area:
                corners = np.array(each.private_area).reshape(2, 2)
                place = self._rows['place']
                inside = (place >= corners.min(axis=0)) & (place <= corners.max(axis=0))
                # A memory without a position may be from the private area.
                hidden |= inside.all(axis=1) | np.isnan(place[:, 0])
            known &= ~(of_kind & hidden)
        return known

    def among(self, numbers: Collection[int], allowed: Array) -> list[int]:
        """Return those of the given numbers whose memories exist and are allowed."""
        wanted = np.isin(self._rows['number'], list(numbers))
        return list(map(int, self._rows['number'][wanted & allowed]))

    def search(
        self,
        query: Query,
        allowed: Array,
        similar: Array | None,
        words: Iterable[tuple[Array, float, bool]],
    ) -> tuple[Found, ...]:
        """
        Return the best matches for a query.

        :param allowed: mask of the memories that may be returned.
        :param similar: embedding of the query text; None matches by words only.
        :param words: for each query word: the numbers of the memories that contain it, its weight
            and whether it is required.
        """
        rows = self._rows
        fits = allowed & (rows['time_ns'] <= query.to_ns) if query.to_ns else allowed.copy()
        if query.latest:
            fits = self._newest_of_things(fits, rows['thing'] != 0) & ~rows['gone']
        fits &= self._filter(query)
        if not query.text:
            scores = rows['time_ns'] // 1_000_000
        else:
            share = np.zeros(len(self), np.float64)
            for numbers, weight, required in words:
                share[np.searchsorted(self.numbers, numbers)] += weight
                if required:
                    fits &= np.isin(self.numbers, numbers)
            if similar is not None:
                share *= WORDS_WEIGHT
                # Multiply row by row: a single matrix product uses three times the CPU in BLAS
                # threads.
                share += (rows['vector'][:, None] @ similar)[:, 0]
            fits &= share > (SCORE_MIN if similar is not None else 0.0)
            scores = np.maximum(np.rint(share * SCORE), 0).astype(np.int64)
        joined = self._joined(query)
        if query.grouping is Grouping.TARGETS:
            fits = self._newest_of_targets(fits, query)
        else:
            fits = self._newest_of_things(self._best_of_things(fits, joined, scores), joined)
        found = []
        for place in self._best(np.flatnonzero(fits), scores, query.count):
            event = int(rows['thing' if joined[place] else 'event'][place])
            time_ns = int(rows['time_ns'][place]) if joined[place] else 0
            found.append(Found(int(self.numbers[place]), int(scores[place]), event, time_ns))
        return tuple(found)

    def _best(self, places: Array, scores: Array, count: int) -> Array:
        if len(places) > count:
            least = np.partition(scores[places], -count)[-count]
            places = places[scores[places] >= least]
        # Break ties in favour of the newest.
        order = np.lexsort((-places, -self._rows['time_ns'][places], -scores[places]))
        best: Array = places[order[:count]]
        return best

    def _filter(self, query: Query) -> Array:
        rows = self._rows
        fits = (rows['time_ns'] >= query.from_ns) & (rows['confidence'] >= query.confidence_min)
        if query.kinds:
            fits &= self._is_one_of(rows['kind'], query.kinds)
        if query.about:
            fits &= self._is_one_of(rows['about'], query.about)
        if query.without:
            fits &= ~self._is_one_of(rows['about'], query.without)
        if query.relation or query.targets:
            fits &= np.isin(self.numbers, self._edges['number'][self._edges_of(query)])
        for area in query.areas:
            xs, ys = rows['place'][fits].T
            inside = np.zeros(len(xs), bool)
            for x, y, distance in area:
                # Memories without a position never match an area.
                close = np.flatnonzero((xs >= x - distance) & (xs <= x + distance))
                inside[close] |= np.hypot(xs[close] - x, ys[close] - y) <= distance
            fits[np.flatnonzero(fits)] = inside
        return fits

    def _edges_of(self, query: Query) -> Array:
        wanted = np.ones(len(self._edges), bool)
        if query.relation:
            wanted &= self._is_one_of(self._edges['name'], (query.relation,))
        if query.targets:
            wanted &= self._is_one_of(self._edges['target'], query.targets)
        return wanted

    # -- grouping ----------------------------------------------------------------------------------

    def _joined(self, query: Query) -> Array:
        """Return a mask of the memories that are grouped by the object they describe."""
        joined: Array = self._rows['thing'] != 0
        if query.grouping is Grouping.TARGETS:
            return np.zeros_like(joined)
        if query.grouping is Grouping.OBJECTS and not query.latest:
            joined &= self._is_one_of(self._rows['kind'], () if query.about else (OBJECT_KIND,))
        return joined

    def _best_of_things(self, fits: Array, joined: Array, scores: Array) -> Array:
        """Drop an object's memories that score clearly worse than its best one."""
        places = np.flatnonzero(fits & joined)
        things, thing = np.unique(self._rows['thing'][places], return_inverse=True)
        best = np.zeros(len(things), np.int64)
        np.maximum.at(best, thing, scores[places])
        left = fits.copy()
        left[places] = scores[places] >= best[thing] - SCORE_TIE
        return left

    def _newest_of_things(self, fits: Array, joined: Array) -> Array:
        places = np.flatnonzero(fits & joined)
        left: Array = fits & ~joined
        left[self._newest(places, self._rows['thing'][places])] = True
        return left

    def _newest_of_targets(self, fits: Array, query: Query) -> Array:
        places = np.searchsorted(self.numbers, self._edges['number'])
        edges = self._edges_of(query) & fits[places]
        left = np.zeros_like(fits)
        left[self._newest(places[edges], self._edges['target'][edges])] = True
        return left

    def _newest(self, places: Array, groups: Array) -> Array:
        """Return the newest memory of each group; at equal times, the later entry wins."""
        order = np.argsort(self._rows['time_ns'][places], kind='stable')[::-1]
        _, first = np.unique(groups[order], return_index=True)
        newest: Array = places[order[first]]
        return newest
