"""
Translation of a question into a sequence of queries.

The graph is never assembled in one place. Each step sends the names reached so far to the robots,
and each robot follows its own edges (a semi-join). Only memories that all these robots may see can
therefore feed the next step.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable
from dataclasses import replace
import re
from typing import TypeVar

from swarm_consensus.features.mapping.recall.protocol.effects import RecallFindings, Recollection
from swarm_consensus.features.mapping.recall.protocol.messages import COUNT_MAX, Grouping, Query
from swarm_consensus.features.mapping.recall.protocol.steps import INVERSES, Question, Step

ResultT = TypeVar('ResultT')
Names = tuple[str, ...]
# Generator that yields a query and its robots (() for all) and receives their results.
Queries = Generator[tuple[Query, Names], list[Recollection], ResultT]
# Names that a step reaches, each with a supporting memory.
Reached = list[tuple[str, Recollection]]

# Circle that matches any known location.
ANYWHERE = (0.0, 0.0, 1e12)
SYMMETRIC = ('near', 'same_as')
# Matches IDs, which a language model cannot tell apart (object_17, object_71).
_ID = re.compile(r'\S+_\d+')


def unknown_place(name: str) -> str:
    """Return the refusal of a question whose `near` has no known position."""
    return f"no robot remembers where '{name}' is, or may share it"


class _UnknownStart(Exception):
    """No robot remembers the question's starting point."""


class QueryPlan:
    """Query plan for one question."""

    def __init__(self, question: Question) -> None:
        self._question = question
        self._robots = question.robots
        self._truncated = False
        query = question.query
        # Criteria that also apply to intermediate steps, not just the last one.
        self._on_the_way = Query(
            to_ns=query.to_ns if query.latest else 0,
            count=COUNT_MAX,
            confidence_min=query.confidence_min,
            grouping=Grouping.THINGS,
            latest=query.latest,
            audience=question.robots,
        )

    def run(self) -> Queries[RecallFindings]:
        """Run the required queries and return the findings."""
        question, query = self._question, self._question.query
        if question.steps or query.latest:
            query = replace(query, audience=self._robots)
        try:
            if question.near:
                place = yield from self._place_of(question.near)
                query = replace(query, near=(*place, question.within_m))
            if question.steps:
                reached = yield from self._walk(replace(query, grouping=Grouping.THINGS))
            else:
                reached = _subjects((yield from self._find(query)))
        except _UnknownStart as error:
            return RecallFindings(refusal=str(error))
        reached = reached[: query.count]
        memories = tuple(dict.fromkeys(each for _, each in reached))
        return RecallFindings(memories, _names(reached), self._truncated)

    # -- one query --------------------------------------------------------------------------------

    def _find(self, query: Query) -> Queries[list[Recollection]]:
        found = yield query, self._robots
        self._truncated |= len(found) == COUNT_MAX and bool(self._question.steps)
        if not query.latest:
            return found
        current = yield from self._current(found, query.to_ns)
        if len(current) < len(found) == query.count:
            if query.count == COUNT_MAX:
                self._truncated = True
            else:
                current = yield from self._find(replace(query, count=COUNT_MAX))
        return current[: query.count]

    def _current(self, found: list[Recollection], to_ns: int) -> Queries[list[Recollection]]:
        """Drop memories that are superseded by another robot's newer memory."""
        newest: dict[tuple[str, str], Recollection] = {}
        for kind in dict.fromkeys(each.memory.kind for each in found if each.memory.about):
            names = _names(_subjects(each for each in found if each.memory.kind == kind))
            query = Query('', (kind,), names, to_ns=to_ns, count=len(names))
            query = replace(query, grouping=Grouping.THINGS, audience=self._robots)
            for each in (yield query, self._robots):
                newest[kind, each.memory.about] = each
        current = []
        for each in found:
            last = newest.get((each.memory.kind, each.memory.about), each)
            if last.memory.time_ns <= each.memory.time_ns:
                current.append(replace(each, robots=tuple(sorted({*each.robots, *last.robots}))))
        return current

    # -- starting point ----------------------------------------------------------------------------

    def _place_of(self, name: str) -> Queries[tuple[float, ...]]:
        """Return an object's last location, given its name or a description."""
        text = f'"{name}"' if _ID.fullmatch(name) else name
        for query in (Query(about=(name,)), Query(text)):
            found = yield replace(query, near=ANYWHERE, count=1, audience=self._robots), ()
            if found:
                return found[0].memory.place
        raise _UnknownStart(unknown_place(name))

    def _start_of(self, step: Step) -> Queries[str]:
        """Return the name that a step starts from."""
        start = step.start
        if step.name == 'seen_by':
            return start
        for query in (Query(about=(start,), count=1), Query(targets=(start,), count=1)):
            if (yield replace(query, audience=self._robots), ()):
                return start
        if not _ID.fullmatch(start):
            query = replace(self._on_the_way, text=start, without=('',), count=1)
            found = yield from self._find(query)
            if found:
                return found[0].memory.about
        raise _UnknownStart(f"no robot remembers anything about '{start}', or may share it")

    # -- steps ------------------------------------------------------------------------------------

    def _walk(self, last: Query) -> Queries[Reached]:
        steps = self._question.steps
        reached: Reached = []
        for number, step in enumerate(steps, start=1):
            query = last if number == len(steps) else self._on_the_way
            names = _names(reached)
            if step.start and number > 1:
                # A later step with a start of its own chooses among what was reached.
                names = _among(names, query.about)
                query = replace(query, about=names)
            if number > 1 and not names:
                return []
            if step.start:
                names = ((yield from self._start_of(step)),)
            self._truncated |= len(names) > COUNT_MAX or len(query.about) > COUNT_MAX
            query = replace(query, about=query.about[:COUNT_MAX])
            reached = yield from self._step(step.name, names[:COUNT_MAX], query)
        return reached

    def _step(self, step: str, names: Names, query: Query) -> Queries[Reached]:
        if step in INVERSES:
            return (yield from self._targets(INVERSES[step], names, query))
        if step in ('seen_after', 'seen_before'):
            return (yield from self._in_time(step == 'seen_after', names, query))
        stated = replace(query, relation=step, targets=names)
        reached = _subjects((yield from self._find(stated)))
        if step in SYMMETRIC:
            reached += yield from self._targets(step, names, query)
        if step == 'near':
            reached += yield from self._around(names, query)
        return _each_once(sorted(reached, key=lambda each: -each[1].score))

    def _targets(self, relation: str, names: Names, query: Query) -> Queries[Reached]:
        """Return the targets of a relation from the named objects."""
        stated = replace(query, text='', near=(), about=names, targets=query.about)
        stated = replace(stated, relation=relation, grouping=Grouping.TARGETS, count=COUNT_MAX)
        found = yield from self._find(stated)
        reached = _each_once(
            (name, each)
            for each in found
            for name in _among(each.memory.targets(relation), query.about)
        )
        if reached and (query.text or query.near):
            # Text and location criteria apply to the targets, so query the targets' own memories.
            self._truncated |= len(reached) > COUNT_MAX
            described = replace(query, about=_names(reached)[:COUNT_MAX])
            return _subjects((yield from self._find(described)))
        return reached

    def _around(self, names: Names, query: Query) -> Queries[Reached]:
        """Return the objects near the last locations of the named objects."""
        where = replace(self._on_the_way, about=names, near=ANYWHERE, latest=False)
        placed = yield where, self._robots
        places = {each.memory.about: each.memory.place for each in reversed(placed)}
        if not places:
            return []
        around = tuple((*place, self._question.within_m) for place in places.values())
        found = yield from self._find(replace(query, around=around, without=names))
        return _subjects(found)

    def _in_time(self, after: bool, names: Names, query: Query) -> Queries[Reached]:
        """Return the events after or before the newest memory of the named objects."""
        newest = yield replace(self._on_the_way, about=names, latest=False, count=1), self._robots
        if not newest:
            return []
        time_ns = newest[0].memory.time_ns
        if after:
            query = replace(query, from_ns=max(query.from_ns, time_ns + 1))
        else:
            query = replace(query, to_ns=max(1, min(query.to_ns or time_ns, time_ns - 1)))
        return _subjects((yield from self._find(replace(query, without=names))))


def _subjects(found: Iterable[Recollection]) -> Reached:
    return [(each.memory.about, each) for each in found]


def _names(reached: Reached) -> Names:
    return tuple(dict.fromkeys(name for name, _ in reached if name))


def _among(names: Iterable[str], allowed: Names) -> Names:
    return tuple(name for name in names if not allowed or name in allowed)


def _each_once(reached: Iterable[tuple[str, Recollection]]) -> Reached:
    """Keep the first memory for each name, and all memories without a subject."""
    first: dict[object, tuple[str, Recollection]] = {}
    for name, each in reached:
        first.setdefault(name or each, (name, each))
    return list(first.values())
