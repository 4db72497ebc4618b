"""
Builds a robot's sketches, each only from memories that its receivers may access.

A sketch is withdrawn immediately when a new memory is not covered by it. New sketches are
rate-limited. Queries share the thread, so a sketch is built in small steps, and only until it is
saturated. A robot without a sketch is always queried.
"""

from __future__ import annotations

from bisect import bisect
from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import accumulate

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.mapping.recall.protocol.messages import (
    SKETCH_BYTES_MAX,
    TIME_NS_MAX,
    Sketch,
)
from swarm_consensus.features.mapping.recall.protocol.sketch import (
    add_keys,
    folded,
    has_key,
    is_saturated,
    memory_keys,
    stem_key,
)
from swarm_consensus.features.mapping.recall.store.database import MemoryStore
from swarm_consensus.features.mapping.recall.store.stems import stems_of

PAUSE_NS = 10 * SECOND
# While memories keep arriving, a sketch has no end time; otherwise each one would invalidate it.
QUIET_NS = 60 * SECOND
# Minimum rebuild interval. A Bloom filter cannot delete keys, and a rebuild reads all memories from
# disk.
REBUILD_NS = 600 * SECOND
# Limits of one step: memories, and characters of their texts.
STEP_COUNT = 250
STEP_CHARACTERS = 20_000

# Robots and their new sketch; None withdraws it.
SketchChange = tuple[tuple[str, ...], Sketch | None]


@dataclass(slots=True)
class _Audience:
    """
    Robots that may access the same memories.

    :ivar number: number of the last memory in `bits`.
    :ivar is_behind: whether further memories wait for the next step.
    :ivar published_ns: time of the last published sketch; None if there was none.
    """

    robots: tuple[str, ...]
    bits: bytearray = field(default_factory=lambda: bytearray(SKETCH_BYTES_MAX))
    number: int = 0
    is_behind: bool = False
    newest_ns: int = 0
    published: Sketch | None = None
    published_ns: int | None = None


class Sketcher:
    """Sketch builder for a memory store; must run in the store's thread."""

    def __init__(self, store: MemoryStore) -> None:
        self._store = store
        self._forgotten = store.forgotten
        self._rebuilt_ns = 0
        groups: dict[Sequence[str], list[str]] = {}
        for robot in store.peers:
            kinds = tuple(kind for kind, each in store.rules.items() if each.allows({robot}))
            # Send no sketch if a rule delays sharing: it would either reveal a memory too early, or
            # lack that memory once it may be shared.
            if not any(store.rules[kind].shared_after_ns for kind in kinds):
                groups.setdefault(kinds, []).append(robot)
        self._audiences = [_Audience(tuple(robots)) for robots in groups.values()]

    @property
    def is_behind(self) -> bool:
        """Whether a sketch is incomplete, so that `changes` should be called again soon."""
        return any(each.is_behind for each in self._audiences)

    def changes(self, now_ns: int) -> list[SketchChange]:
        """
        Return the sketches to replace; call this after each write and periodically.

        :raises MemoryStoreError: the disk failed; all sketches are then invalid.
        """
        forgotten = self._store.forgotten
        if forgotten != self._forgotten and abs(now_ns - self._rebuilt_ns) >= REBUILD_NS:
            self._forgotten, self._rebuilt_ns = forgotten, now_ns
            self._audiences = [
                _Audience(each.robots, published=each.published) for each in self._audiences
            ]
        changes = []
        for audience in self._audiences:
            sketch = self._sketch(audience, now_ns)
            if sketch != audience.published:
                audience.published = sketch
                if sketch is not None:
                    audience.published_ns = now_ns
                changes.append((audience.robots, sketch))
        return changes

    def _sketch(self, audience: _Audience, now_ns: int) -> Sketch | None:
        """Return the current sketch for an audience."""
        keys = set() if is_saturated(audience.bits) else self._take_in(audience, now_ns)
        if is_saturated(audience.bits):
            audience.is_behind = False
            return None
        if audience.is_behind:
            return None
        if audience.published_ns is None or abs(now_ns - audience.published_ns) >= PAUSE_NS:
            quiet = now_ns - audience.newest_ns >= QUIET_NS
            until_ns = audience.newest_ns if quiet else TIME_NS_MAX
            return Sketch(folded(audience.bits), until_ns, self._store.by_words)
        sketch = audience.published
        if sketch is None or audience.newest_ns > sketch.until_ns:
            return None
        return sketch if all(has_key(sketch.bits, key) for key in keys) else None

    def _take_in(self, audience: _Audience, now_ns: int) -> set[str]:
        """Add the next memories and return their keys."""
        keys: set[str] = set()
        words: set[str] = set()
        memories = self._store.shared(audience.robots[0], audience.number, STEP_COUNT, now_ns)
        lengths = list(accumulate(len(each.text) for each in memories))
        count = bisect(lengths, STEP_CHARACTERS)
        audience.is_behind = count == STEP_COUNT or count < len(memories)
        del memories[count:]
        for memory in memories:
            keys.update(memory_keys(memory))
            words.update(memory.text.split())
            audience.newest_ns = max(audience.newest_ns, memory.time_ns)
        audience.number = memories[-1].number if audience.is_behind else self._store.last_number
        if words:
            keys.update(map(stem_key, stems_of([' '.join(words)])[0]))
        add_keys(audience.bits, keys)
        return keys
