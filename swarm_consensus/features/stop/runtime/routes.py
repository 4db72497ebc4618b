"""
Routing of stop messages in a large swarm (overlay.py).

The origin of a stop or question broadcasts it, and the other robots relay it to their neighbours. A
report follows the reverse path of its question. A robot that only needs to learn the active stops
asks the voters.

A message that every robot relays costs about ten packets a robot. So a question that came from its
origin is usually not relayed, and a crowded swarm repeats its stops only with the heartbeats.

`swarm stop` makes every robot the origin of a stop and of questions. So only the first two stops
are urgent, and the robots take turns to ask. In a crowded swarm, a first question also waits for
its turn, and a new stop goes to the leader instead of all robots (broadcasts.py). Once many
stops are known, the leader asks for all callers (gathering.py).
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
import heapq
from typing import NamedTuple

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.members.overlay import Overlay
from swarm_consensus.features.stop.protocol.messages import (
    MotionQuery,
    MotionReport,
    Stop,
    StopNews,
)
from swarm_consensus.features.stop.runtime.turns import turn_delay_ns

# Every FLOOD_EVERY-th question to the voters is broadcast, in case links to the voters are missing.
FLOOD_EVERY = 10
# A robot that keeps asking may lack a link. So the third question of a series is relayed, and then
# every fifth.
RELAY_FIRST = 3
RELAY_EVERY = 5
# Further stops are passed on with the heartbeats, since the fleet is already halted.
URGENT_STOPS_MAX = 2
# A heartbeat carries so many stops. It carries all for ALL_STOPS_FOR_NS, after a random pause.
REPEATED_STOPS_MAX = 16
ALL_STOPS_FOR_NS = SECOND
ALL_STOPS_NS_MAX = 10 * SECOND
# The interval of a caller's questions. Each costs three packets a robot, so a crowded swarm waits
# that long for every ROBOTS_PER_ASK robots.
ASK_NS = 200 * MILLISECOND
ROBOTS_PER_ASK = 25
# This many robots may ask all others at a time. One has finished if its next question is this late.
ASKING_ROBOTS_MAX = 2
ASK_DELAY_NS_MAX = 400 * MILLISECOND

# A message and its receivers; () means all robots.
_Addressed = tuple[StopNews, tuple[str, ...]]


class _Route(NamedTuple):
    """
    A robot's latest question, the peer that delivered it, and whether it is flooded.

    :param in_series: counts the flooded questions since that robot's last pause.
    :param stops: those that came with the question.
    """

    question: MotionQuery
    hop: str
    for_all: bool
    heard_ns: int
    in_series: int
    stops: tuple[Stop, ...]


class StopRoutes:
    """
    Splits a robot's stop messages by receiver.

    :ivar asks_in_turn: whether this robot's last question to all had waited for its turn, or
        continued a series. Other robots that heard it late would take a turn too.
    """

    def __init__(self, robot: str, overlay: Overlay) -> None:
        self._robot = robot
        self._overlay = overlay
        self._called_ns = 0
        self._asked_all_ns: int | None = None
        self.asks_in_turn = False
        self._routes: dict[str, _Route] = {}
        # This robot's own stops that it has broadcast, or sent to the leader.
        self._announced: tuple[Stop, ...] = ()
        # Whether the neighbours were sent a stop since the last release.
        self._has_relayed = False
        # When the heartbeats next carry all of many stops.
        self._all_stops_ns = 0

    @property
    def limits_floods(self) -> bool:
        """Whether the swarm is too large for every robot to broadcast."""
        return self._overlay.gathers

    @property
    def is_crowded(self) -> bool:
        """Whether even a robot's first broadcast must wait for its turn."""
        return self._overlay.is_crowded and self.limits_floods

    @property
    def poll_stretch(self) -> int:
        """The interval of a caller's questions, in multiples of `ASK_NS`."""
        overlay = self._overlay
        return -(-overlay.channel_robots // ROBOTS_PER_ASK) if overlay.is_crowded else 1

    @property
    def _pause_ns(self) -> int:
        return self.poll_stretch * ASK_NS + ASK_DELAY_NS_MAX

    def record_paths(
        self, sender: str, news: StopNews, direct: bool, members: Collection[str], now_ns: int
    ) -> None:
        """Record the paths by which new questions arrived."""
        for question in news.questions:
            known = self._routes.get(question.robot)
            if question.robot == self._robot or question.robot not in members:
                continue
            if known is None or _order(question) > _order(known.question):
                for_all = not direct or sender != question.robot
                in_series = 1
                if known is not None and known.for_all and now_ns - known.heard_ns < self._pause_ns:
                    in_series += known.in_series
                self._routes[question.robot] = _Route(
                    question, sender, for_all, now_ns, in_series, news.stops
                )

    def on_caller(self, now_ns: int) -> None:
        """Record that a local caller begins to wait for the reports of all robots."""
        self._called_ns = now_ns

    def may_ask_all(self, now_ns: int) -> bool:
        """Return whether it is this robot's turn; of too many, the first by name continue."""
        if not self.limits_floods:
            return True
        is_asking = self._is_asking(now_ns)
        heard_ns = heapq.nlargest(
            ASKING_ROBOTS_MAX,
            (
                route.heard_ns
                for robot, route in self._routes.items()
                if route.for_all and (robot < self._robot or not is_asking)
            ),
        )
        # Times from which this robot contends with others for the next turn.
        starts_ns = [self._called_ns] if self.is_crowded and not is_asking else []
        if len(heard_ns) == ASKING_ROBOTS_MAX:
            starts_ns.append(heard_ns[-1] + self._pause_ns)
        if not starts_ns:
            return True
        start_ns = max(starts_ns)
        delay_ns = 0 if is_asking else turn_delay_ns(f'{self._robot}@{start_ns}', ASK_DELAY_NS_MAX)
        return now_ns >= start_ns + delay_ns

    def _is_asking(self, now_ns: int) -> bool:
        return self._asked_all_ns is not None and now_ns - self._asked_all_ns < self._pause_ns

    def repeats_with_heartbeat(self, stops: Collection[Stop]) -> bool:
        """Return whether `split` leaves the repeats of these stops to the caller."""
        return self._overlay.is_crowded or self.are_many(stops)

    def repeat(self, stops: tuple[Stop, ...], now_ns: int) -> StopNews:
        """Return the repeat for the next heartbeat. A few stops are enough to halt a robot."""
        if len(stops) <= REPEATED_STOPS_MAX:
            return StopNews(stops)
        if now_ns >= self._all_stops_ns + ALL_STOPS_FOR_NS:
            self._all_stops_ns = now_ns + turn_delay_ns(f'{self._robot}@{now_ns}', ALL_STOPS_NS_MAX)
        if now_ns >= self._all_stops_ns:
            return StopNews(stops)
        own = [stop for stop in stops if stop.robot == self._robot]
        return StopNews(tuple(dict.fromkeys((*own, *stops)))[:REPEATED_STOPS_MAX])

    def are_many(self, stops: Collection[Stop]) -> bool:
        """Return whether so many stops are active that a further one is not urgent."""
        return self.limits_floods and len(stops) > URGENT_STOPS_MAX

    def on_release(self) -> None:
        """Relay the remaining stops at once, since other robots may not know them yet."""
        self._has_relayed = False

    def split(
        self, news: StopNews, voters: Collection[str], *, asking: bool, leader: str, now_ns: int
    ) -> Iterator[_Addressed]:
        """
        Yield (message, receivers) pairs; () means all robots.

        :param asking: whether a local caller is waiting for the reports of all robots.
        :param leader: the current leader; '' if none is reachable.
        """
        neighbours = self._overlay.audience
        if asking and any(each.robot == self._robot for each in news.questions):
            self.asks_in_turn = self.is_crowded or self._is_asking(now_ns)
            self._asked_all_ns = now_ns
        yield from self._own_news(news, voters, asking=asking, leader=leader)
        yield from self._relayed_news(news, neighbours, leader)
        for hop, reports in self._by_next_hop(news).items():
            # Two learners have no direct link unless they are neighbours.
            linked = hop in neighbours or hop in voters or self._robot in voters
            receiver = hop if linked or not leader else leader
            stops = self._stops_for(hop, news.stops) if receiver == hop else news.stops
            yield (StopNews(stops, (), tuple(reports)), (receiver,))

    def _stops_for(self, hop: str, stops: tuple[Stop, ...]) -> tuple[Stop, ...]:
        """Return the stops for some reports, without those that came with their question."""
        route = self._routes.get(hop)
        if route is None or route.hop != hop or not self.are_many(stops):
            return stops
        known = set(route.stops)
        return tuple(stop for stop in stops if stop not in known)

    def _own_news(
        self, news: StopNews, voters: Collection[str], *, asking: bool, leader: str
    ) -> Iterator[_Addressed]:
        """Announce this robot's new stops; send its question to all robots or to the voters."""
        questions = tuple(each for each in news.questions if each.robot == self._robot)
        stops = tuple(each for each in news.stops if each.robot == self._robot)
        is_new = bool(stops) and stops != self._announced
        flood = False
        if questions:
            flood = asking or (bool(leader) and questions[0].number % FLOOD_EVERY == 0)
        if flood or (is_new and not self.is_crowded and not self.are_many(news.stops)):
            self._announced = stops
            yield StopNews(news.stops, questions, ()), ()
            return
        if is_new and self.is_crowded and leader not in ('', self._robot):
            self._announced = stops
            yield StopNews(stops, (), ()), (leader,)
        if questions and (others := tuple(each for each in voters if each != self._robot)):
            yield StopNews(news.stops, questions, ()), others

    def _relayed_news(
        self, news: StopNews, neighbours: tuple[str, ...], leader: str
    ) -> Iterator[_Addressed]:
        """Pass the known stops and the flooded questions on to the neighbours."""
        gatherer = leader if self.are_many(news.stops) else ''
        questions = tuple(each for each in news.questions if self._must_relay(each, gatherer))
        if self.repeats_with_heartbeat(news.stops):
            stops_are_due = not self._has_relayed
        else:
            stops_are_due = not news.reports
        if questions or (news.stops and stops_are_due):
            self._has_relayed = bool(news.stops)
            # Also send the report to the neighbours, since the reverse path may not work.
            reports = tuple(each for each in news.reports if each.robot == self._robot)
            yield StopNews(news.stops, questions, reports if questions else ()), neighbours

    def _must_relay(self, question: MotionQuery, gatherer: str) -> bool:
        route = self._routes.get(question.robot)
        if route is None or not route.for_all:
            return False
        is_first_hand = route.hop == question.robot
        is_due = route.in_series % RELAY_EVERY == RELAY_FIRST or question.number % FLOOD_EVERY == 0
        # The log needs the leader's links to all robots anyway.
        is_due = is_due and question.robot != gatherer
        return is_due or self._relays_all or not is_first_hand

    @property
    def _relays_all(self) -> bool:
        # The audience grows beyond the ring if links are missing, as in a mesh.
        misses_links = len(self._overlay.audience) > len(self._overlay.ring)
        return misses_links or not self.limits_floods

    def _current_askers(self) -> Collection[str]:
        """Return the robots whose flooded questions are still answered; the others have yielded."""
        routes = self._routes
        askers = [robot for robot, route in routes.items() if route.for_all]
        if self._relays_all:
            return askers
        return heapq.nlargest(ASKING_ROBOTS_MAX, askers, key=lambda robot: routes[robot].heard_ns)

    def _by_next_hop(self, news: StopNews) -> dict[str, list[MotionReport]]:
        found: dict[str, list[MotionReport]] = {}
        askers = self._current_askers() if news.reports else ()
        for report in news.reports:
            known = [each for each in report.answers if each.robot in self._routes]
            flooded = tuple(each for each in known if self._routes[each.robot].for_all)
            # Only the first copy of a report is used, so each copy lists all the flooded questions.
            hops = [self._routes[each.robot].hop for each in flooded if each.robot in askers]
            answers = dict.fromkeys(hops, flooded)
            for each in known:
                if each not in flooded and each in news.questions:
                    answers[each.robot] = (*flooded, each)
            answers.pop(report.robot, None)
            for hop, questions in answers.items():
                found.setdefault(hop, []).append(replace(report, answers=questions))
        return found


def _order(question: MotionQuery) -> tuple[int, int]:
    return question.incarnation, question.number
