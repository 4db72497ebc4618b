"""
Questions about a search, generated from ground truth, each with a check of the answer.

The ground truth has no IDs, so a question names an object by position and first asks the robots for
its ID. Visibility is ambiguous: a correct answer includes everything clearly in view and nothing
that cannot have been in view.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial
import itertools
import math

from swarm_consensus.features.mapping.recall.protocol.effects import RecallFindings
from swarm_consensus.features.mapping.recall.protocol.messages import Memory, Query
from swarm_consensus.features.mapping.recall.protocol.steps import Question, parse_steps
from swarm_consensus.simulation.embedded.arena import HEIGHT_M, LABELS, WIDTH_M

KINDS = ('what', 'where', 'when', 'how many', 'who', 'two steps')
PLACE_M, TIME_S = 0.5, 3.0
# A robot must have seen an object that was clearly visible in this many images.
LOOKS_MIN = 3
# Minimum probability at which the search treats an object as real.
CONFIDENCE = 0.8
CORNERS = tuple(itertools.product((0.0, WIDTH_M), (0.0, HEIGHT_M)))

Ask = Callable[[Question], RecallFindings]
Place = tuple[float, ...]


@dataclass(eq=False)
class TrueThing:
    """A simulated object, and the times in seconds at which each robot had it in view."""

    label: str
    place: Place
    clearly: dict[str, list[float]] = field(default_factory=dict)
    possibly: dict[str, list[float]] = field(default_factory=dict)

    def __str__(self) -> str:
        return f'the {self.label} at {self.place[0]:.1f}, {self.place[1]:.1f}'

    @property
    def witnesses(self) -> set[str]:
        """Return the robots that must have seen the object."""
        return {robot for robot, times in self.clearly.items() if len(times) >= LOOKS_MIN}


Things = Sequence[TrueThing]


def questions(things: Things) -> list[tuple[str, str, Callable[[Ask], bool]]]:
    """Return the kind, text and checker of each question; eight objects give 50."""
    found = [('how many', 'how many things are there', partial(_how_many, things, '', ()))]
    for label in LABELS:
        found += [
            ('how many', f'how many {label}s are there', partial(_how_many, things, label, ())),
            ('where', f'where are the {label}s', partial(_where, things, label, ())),
        ]
    for corner, label in zip(CORNERS, LABELS, strict=True):
        distances = sorted(math.dist(corner, each.place) for each in things)
        some = (*corner, _widest_gap(distances[1:5]))
        apart = sorted(math.dist(corner, each.place) for each in things if each.label == label)
        nearest = (*corner, _widest_gap(apart[:2]))
        found += [
            ('how many', f'how many things are in {some}', partial(_how_many, things, '', some)),
            ('where', f'where in {nearest} is a {label}', partial(_where, things, label, nearest)),
        ]
    for thing in things:
        found += [
            ('what', f'what is {thing}', partial(_what, thing)),
            ('when', f'when was {thing} last seen', partial(_when, thing)),
            ('who', f'who has seen {thing}', partial(_who, thing)),
        ]
    # Choose the radius so that each object has a neighbour and none is on the boundary.
    pairs = sorted(math.dist(a.place, b.place) for a, b in itertools.combinations(things, 2))
    least = max(min(math.dist(a.place, b.place) for b in things if b is not a) for a in things)
    near_m = _widest_gap([each for each in pairs if each >= least][:4])
    for thing in things[:5]:
        words = f'what is near the things near {thing}'
        found.append(('two steps', words, partial(_near_near, things, thing, near_m)))
    for thing in things[-4:]:
        words = f'who has seen the things near {thing}'
        found.append(('two steps', words, partial(_who_near, things, thing, near_m)))
    return found


def _widest_gap(distances: Sequence[float]) -> float:
    return sum(max(itertools.pairwise(distances), key=lambda pair: pair[1] - pair[0])) / 2


def _now(label: str = '', circle: Place = ()) -> Query:
    text = f'"{label}"' if label else ''
    return Query(text, ('object',), near=circle, count=50, confidence_min=CONFIDENCE, latest=True)


def _at(thing: TrueThing, ask: Ask) -> Memory | None:
    found = ask(Question(_now(circle=(*thing.place, PLACE_M)))).memories
    return found[0].memory if found else None


def _from(thing: TrueThing, ask: Ask, query: Query, near_m: float, *steps: str) -> RecallFindings:
    start = _at(thing, ask)
    if start is None:
        return RecallFindings()
    parsed = parse_steps([f'{steps[0]}({start.about})', *steps[1:]])
    return ask(Question(query, parsed, within_m=near_m))


def _those(things: Things, label: str, circle: Place) -> Things:
    inside = [t for t in things if not circle or math.dist(t.place, circle[:2]) <= circle[2]]
    return [each for each in inside if label in ('', each.label)]


def _neighbours(things: Things, of: Things, near_m: float) -> Things:
    return [t for t in things if t not in of and _those(of, '', (*t.place, near_m))]


def _is(memory: Memory, thing: TrueThing) -> bool:
    return memory.text.startswith(thing.label) and math.dist(memory.place, thing.place) <= PLACE_M


def _are(found: RecallFindings, things: Things) -> bool:
    return len(found.memories) == len(things) and all(
        any(_is(each.memory, thing) for each in found.memories) for thing in things
    )


def _have_seen(robots: Iterable[str], things: Things) -> bool:
    must = {robot for each in things for robot in each.witnesses}
    may = {robot for each in things for robot in each.possibly}
    return bool(robots) and must <= set(robots) <= may


def _what(thing: TrueThing, ask: Ask) -> bool:
    return _are(ask(Question(_now(circle=(*thing.place, PLACE_M)))), [thing])


def _where(things: Things, label: str, circle: Place, ask: Ask) -> bool:
    return _are(ask(Question(_now(label, circle))), _those(things, label, circle))


def _how_many(things: Things, label: str, circle: Place, ask: Ask) -> bool:
    return len(ask(Question(_now(label, circle))).things) == len(_those(things, label, circle))


def _when(thing: TrueThing, ask: Ask) -> bool:
    memory = _at(thing, ask)
    if memory is None:
        return False
    time_s = memory.time_ns * 1e-9
    clearly_s = max((thing.clearly[robot][-1] for robot in thing.witnesses), default=0.0)
    possibly = [each for times in thing.possibly.values() for each in times]
    return time_s >= clearly_s - TIME_S and any(abs(time_s - each) <= TIME_S for each in possibly)


def _who(thing: TrueThing, ask: Ask) -> bool:
    return _have_seen(_from(thing, ask, Query(), 0.0, 'saw').things, [thing])


def _near_near(things: Things, thing: TrueThing, near_m: float, ask: Ask) -> bool:
    truth = _neighbours(things, _neighbours(things, [thing], near_m), near_m)
    return _are(_from(thing, ask, _now(), near_m, 'near', 'near'), truth)


def _who_near(things: Things, thing: TrueThing, near_m: float, ask: Ask) -> bool:
    found = _from(thing, ask, Query(confidence_min=CONFIDENCE), near_m, 'near', 'saw')
    return _have_seen(found.things, _neighbours(things, [thing], near_m))
