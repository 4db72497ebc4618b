"""
Converts the object map into memories of what this robot saw, where and when.

A memory is stamped with the time of the sighting. Later corrections, such as a better label, keep
that timestamp.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
import math

from swarm_consensus.core.base.geometry.types import Vector
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.features.mapping.recall.protocol.messages import (
    NAME_MAX,
    OBJECT_KIND,
    RELATIONS_MAX,
    Memory,
    Relation,
)

# Smaller displacements do not count as movement.
MOVED_M = 0.5
CONFIDENCE_STEP = 0.2
# An object that is not seen for this long is out of sight.
LOST_NS = 3 * SECOND
# Interval between new memories of an object that stays in sight.
REFRESH_NS = 300 * SECOND
# How long a vanished object is kept in case it reappears.
GONE_NS = 3_600 * SECOND
# Tolerance of the objects' bounding boxes.
TOUCH_M = 0.1


@value
class ObjectSighting:
    """
    Current state of an object on the map.

    :param seen_ns: sensor time at which this robot last saw it; 0 if the robot has no track of it.
    :param size: size along the map axes, m; 0 if unknown.
    :param aliases: previous IDs of the object.
    """

    id: str
    label: str
    position: Vector
    seen_ns: int = 0
    confidence: float = 1.0
    size: Vector = (0.0, 0.0, 0.0)
    moves: bool = False
    aliases: tuple[str, ...] = ()


@dataclass(slots=True)
class _Known:
    """
    An object that this robot has seen.

    :ivar last: current state of the object.
    :ivar kept: most recently stored memory.
    """

    seen_ns: int
    last: Memory
    kept: Memory
    in_sight: bool = True


class ObjectSightings:
    """Detects changes in the object map for one robot."""

    def __init__(self, robot: str) -> None:
        self._seen_by = Relation('seen_by', robot)
        self._known: dict[str, _Known] = {}

    def take(
        self,
        objects: Sequence[ObjectSighting],
        clock_ns: int,
        now_ns: int,
        picture: Callable[[ObjectSighting], bytes] | None = None,
    ) -> list[Memory]:
        """
        Return the new memories to store.

        :param objects: the whole map.
        :param clock_ns: current sensor time, which may be simulated.
        :param now_ns: current Unix time in nanoseconds.
        :param picture: returns a JPEG of a visible object, or empty bytes.
        """
        found = []
        for each in objects:
            known = self._known.get(each.id)
            if each.seen_ns and (known is None or each.seen_ns != known.seen_ns):
                time_ns = max(0, now_ns - max(0, clock_ns - each.seen_ns))
                found += self._see(each, relations_of(each, objects), time_ns, picture)
            elif known is not None:
                found += self._review(known, each, clock_ns, now_ns)
        there = {each.id for each in objects}
        renamed = {alias: each.id for each in objects for alias in each.aliases}
        for name in sorted(self._known.keys() - there):
            found += self._miss(name, renamed.get(name, ''), now_ns)
        return found

    def _see(
        self,
        seen: ObjectSighting,
        relations: list[Relation],
        time_ns: int,
        picture: Callable[[ObjectSighting], bytes] | None,
    ) -> list[Memory]:
        """Process a new sighting of an object."""
        known = self._known.get(seen.id)
        if known is not None and known.kept.gone:
            time_ns = max(time_ns, known.kept.time_ns + 1)
        memory = Memory(
            *(0, OBJECT_KIND, _text(seen), time_ns, seen.position[:2], seen.id),
            confidence=seen.confidence,
            relations=(self._seen_by, *relations)[:RELATIONS_MAX],
            picture=b'' if known is None else known.last.picture,
        )
        if known is not None and known.in_sight and not _differs(memory, known.kept):
            known.seen_ns, known.last = seen.seen_ns, memory
            if picture is None or memory.picture:
                return []
            # No camera image may have been available at first.
            memory = replace(memory, picture=picture(seen))
            if not memory.picture:
                return []
        elif picture is not None:
            memory = replace(memory, picture=picture(seen))
        self._known[seen.id] = _Known(seen.seen_ns, memory, memory)
        return [memory]

    def _review(
        self, known: _Known, seen: ObjectSighting, clock_ns: int, now_ns: int
    ) -> list[Memory]:
        """Process updates to an object that was not seen again."""
        last = replace(known.last, text=_text(seen), confidence=seen.confidence)
        if known.kept.gone:
            # The object was marked as gone, but other robots have found it. Only a newer memory
            # overrides that mark.
            last = replace(last, time_ns=now_ns, place=seen.position[:2], relations=(), picture=b'')
        known.last = last
        lost = known.in_sight and abs(clock_ns - known.seen_ns) >= LOST_NS
        known.in_sight &= not lost
        if _differs(last, known.kept) or (lost and last.time_ns != known.kept.time_ns):
            known.kept = last
            return [last]
        return []

    def _miss(self, name: str, new_name: str, now_ns: int) -> list[Memory]:
        """Process an object that is no longer on the map."""
        known = self._known[name]
        if known.kept.gone:
            if now_ns - known.kept.time_ns >= GONE_NS:
                del self._known[name]
            return []
        last = known.last
        found = [last] if last.time_ns != known.kept.time_ns else []
        text = f'{last.text}, is {new_name} now' if new_name else f'{last.text}, is gone'
        relations = (Relation('same_as', new_name),) if new_name else ()
        known.kept = replace(last, text=text, time_ns=now_ns, relations=relations, gone=True)
        return [*found, known.kept]


def _text(seen: ObjectSighting) -> str:
    return f'{seen.label[:NAME_MAX].replace("_", " ") or "something"}, {seen.id}'


def _differs(memory: Memory, kept: Memory) -> bool:
    return (
        (memory.text, memory.relations) != (kept.text, kept.relations)
        or math.dist(memory.place, kept.place) >= MOVED_M
        or abs(memory.confidence - kept.confidence) >= CONFIDENCE_STEP
        or memory.time_ns - kept.time_ns >= REFRESH_NS
    )


def relations_of(thing: ObjectSighting, objects: Sequence[ObjectSighting]) -> list[Relation]:
    """Return an object's `on`, `in` and `carried_by` relations, from bounding boxes."""
    found = []
    x, y, z = thing.position
    for other in objects if all(thing.size) else ():
        (other_x, other_y, other_z), (length, width, height) = other.position, other.size
        if other is thing or 2 * abs(x - other_x) >= length or 2 * abs(y - other_y) >= width:
            continue
        top = other_z + height / 2
        smaller = all(own + TOUCH_M < its for own, its in zip(thing.size, other.size, strict=True))
        if z > top and abs(z - thing.size[2] / 2 - top) <= TOUCH_M:
            found.append(Relation('on', other.id))
        elif smaller and 2 * abs(z - other_z) < height:
            found.append(Relation('in', other.id))
        else:
            continue
        if thing.moves and other.moves:
            found.append(Relation('carried_by', other.id))
    return found
