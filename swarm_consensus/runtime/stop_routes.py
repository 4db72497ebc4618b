"""
Who gets the stop news of a robot in a large swarm (overlay.py).

The robot where a stop or a question begins sends it to all, and the others pass it on to their
neighbours. A report travels back the way that its question came. A robot that only needs to learn
which stops hold asks the voters.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from typing import NamedTuple

from swarm_consensus.protocols.stop import StopNews
from swarm_consensus.protocols.stop.messages import MotionReport, Question

# Of the questions to voters, one in so many goes to all, in case links to voters are missing.
FLOOD_EVERY = 10


class _Route(NamedTuple):
    """The newest question of a robot, the peer that brought it, and whether all are to get it."""

    question: Question
    hop: str
    for_all: bool


class StopRoutes:
    """Splits the news of one robot by receiver."""

    def __init__(self, robot: str) -> None:
        self._robot = robot
        self._routes: dict[str, _Route] = {}
        self._announced: tuple[object, ...] = ()

    def heard(self, sender: str, news: StopNews, direct: bool, members: Collection[str]) -> None:
        """Remember the way by which new questions came."""
        for question in news.questions:
            known = self._routes.get(question.robot)
            if question.robot == self._robot or question.robot not in members:
                continue
            if known is None or _order(question) > _order(known.question):
                for_all = not direct or sender != question.robot
                self._routes[question.robot] = _Route(question, sender, for_all)

    def split(
        self,
        news: StopNews,
        neighbours: tuple[str, ...],
        voters: Collection[str],
        *,
        asking: bool,
        leader: str,
    ) -> Iterator[tuple[StopNews, tuple[str, ...]]]:
        """
        Yield (message, receivers); (): all robots.

        :param asking: a user of this robot waits for the reports of all robots.
        :param leader: '' if none is heard.
        """
        stops, routes = news.stops, self._routes
        own = tuple(each for each in news.questions if each.robot == self._robot)
        own_stops = tuple(each for each in stops if each.robot == self._robot)
        flood = bool(own) and (asking or bool(leader) and own[0].number % FLOOD_EVERY == 0)
        if flood or (own_stops and own_stops != self._announced):
            self._announced = own_stops
            yield StopNews(stops, own, ()), ()
        elif own and (others := tuple(each for each in voters if each != self._robot)):
            yield StopNews(stops, own, ()), others
        relayed = tuple(q for q in news.questions if q.robot in routes and routes[q.robot].for_all)
        if relayed or (stops and not news.reports):
            # The neighbours get the report too, since the way back may be one-way.
            reports = tuple(each for each in news.reports if each.robot == self._robot)
            yield StopNews(stops, relayed, reports), neighbours
        for robot, answers in self._by_next_hop(news).items():
            # Two learners have no link of their own, unless they are neighbours.
            linked = robot in neighbours or robot in voters or self._robot in voters
            yield StopNews(stops, (), tuple(answers)), (robot if linked else leader or robot,)

    def _by_next_hop(self, news: StopNews) -> dict[str, list[MotionReport]]:
        found: dict[str, list[MotionReport]] = {}
        for report in news.reports:
            known = [each for each in report.answers if each.robot in self._routes]
            flooded = tuple(each for each in known if self._routes[each.robot].for_all)
            # Only the first copy of a report counts, so each has all the flooded questions.
            answers = {self._routes[each.robot].hop: flooded for each in flooded}
            for each in known:
                if each not in flooded and each in news.questions:
                    answers[each.robot] = (*flooded, each)
            answers.pop(report.robot, None)
            for hop, questions in answers.items():
                found.setdefault(hop, []).append(replace(report, answers=questions))
        return found


def _order(question: Question) -> tuple[int, int]:
    return question.incarnation, question.number
