"""
Routing of stop messages in a large swarm (overlay.py).

The origin of a stop or question broadcasts it, and the other robots relay it to their neighbours. A
report follows the reverse path of its question. A robot that only needs to learn the active stops
asks the voters.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from typing import NamedTuple

from swarm_consensus.features.stop.protocol.messages import MotionQuery, MotionReport, StopNews

# Every FLOOD_EVERY-th question to the voters is broadcast, in case links to the voters are missing.
FLOOD_EVERY = 10

# A message and its receivers; () means all robots.
_Addressed = tuple[StopNews, tuple[str, ...]]


class _Route(NamedTuple):
    """A robot's latest question, the peer that delivered it, and whether it is flooded."""

    question: MotionQuery
    hop: str
    for_all: bool


class StopRoutes:
    """Splits a robot's stop messages by receiver."""

    def __init__(self, robot: str) -> None:
        self._robot = robot
        self._routes: dict[str, _Route] = {}
        # This robot's own stops at its last broadcast.
        self._announced: tuple[object, ...] = ()

    def record_paths(
        self, sender: str, news: StopNews, direct: bool, members: Collection[str]
    ) -> None:
        """Record the paths by which new questions arrived."""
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
    ) -> Iterator[_Addressed]:
        """
        Yield (message, receivers) pairs; () means all robots.

        :param asking: whether a local caller is waiting for the reports of all robots.
        :param leader: the current leader; '' if none is reachable.
        """
        yield from self._own_news(news, voters, asking=asking, has_leader=bool(leader))
        yield from self._relayed_news(news, neighbours)
        for hop, reports in self._by_next_hop(news).items():
            # Two learners have no direct link unless they are neighbours.
            linked = hop in neighbours or hop in voters or self._robot in voters
            receiver = hop if linked or not leader else leader
            yield StopNews(news.stops, (), tuple(reports)), (receiver,)

    def _own_news(
        self, news: StopNews, voters: Collection[str], *, asking: bool, has_leader: bool
    ) -> Iterator[_Addressed]:
        """Broadcast this robot's new stops; send its question to all robots or to the voters."""
        questions = tuple(each for each in news.questions if each.robot == self._robot)
        stops = tuple(each for each in news.stops if each.robot == self._robot)
        flood = False
        if questions:
            flood = asking or (has_leader and questions[0].number % FLOOD_EVERY == 0)
        if flood or (stops and stops != self._announced):
            self._announced = stops
            yield StopNews(news.stops, questions, ()), ()
        elif questions and (others := tuple(each for each in voters if each != self._robot)):
            yield StopNews(news.stops, questions, ()), others

    def _relayed_news(self, news: StopNews, neighbours: tuple[str, ...]) -> Iterator[_Addressed]:
        """Pass the known stops and the flooded questions on to the neighbours."""
        routes = self._routes
        relayed = tuple(q for q in news.questions if q.robot in routes and routes[q.robot].for_all)
        if relayed or (news.stops and not news.reports):
            # Also send the report to the neighbours, since the reverse path may not work.
            reports = tuple(each for each in news.reports if each.robot == self._robot)
            yield StopNews(news.stops, relayed, reports), neighbours

    def _by_next_hop(self, news: StopNews) -> dict[str, list[MotionReport]]:
        found: dict[str, list[MotionReport]] = {}
        for report in news.reports:
            known = [each for each in report.answers if each.robot in self._routes]
            flooded = tuple(each for each in known if self._routes[each.robot].for_all)
            # Only the first copy of a report is used, so each copy lists all the flooded questions.
            answers = {self._routes[each.robot].hop: flooded for each in flooded}
            for each in known:
                if each not in flooded and each in news.questions:
                    answers[each.robot] = (*flooded, each)
            answers.pop(report.robot, None)
            for hop, questions in answers.items():
                found.setdefault(hop, []).append(replace(report, answers=questions))
        return found


def _order(question: MotionQuery) -> tuple[int, int]:
    return question.incarnation, question.number
