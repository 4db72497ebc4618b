"""
Gathers the answers to the questions of many callers on the leader.

`swarm stop` makes every robot a caller. If each asked all others, a round would take 2 * n * n
packets. Instead each asks the leader, which asks all robots once a round, and sends every caller
one packet with all motions. It passes them on only for a question that carried the caller's stops,
and says when it asked, so an answer is valid no longer than a direct one (protocol/survey.py).
"""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.radio.wire.hashes import labels_hash
from swarm_consensus.features.stop.protocol.fleet_stop import FleetStop
from swarm_consensus.features.stop.protocol.messages import (
    DELAY_MS_MAX,
    GatheredMotions,
    Motion,
    MotionQuery,
    MotionsWanted,
    Stop,
    StopNews,
)
from swarm_consensus.features.stop.runtime.routes import ASK_NS

# A request counts for this many intervals of the questions.
REQUEST_INTERVALS = 2
_MOTIONS = {int(motion): motion for motion in Motion}


class _Request(NamedTuple):
    wanted: MotionsWanted
    arrival_ns: int


class _Round(NamedTuple):
    """A question of the leader, the stops that it carried, and when its answers are passed on."""

    number: int
    stops: frozenset[Stop]
    asked_ns: int
    due_ns: int


class MotionGathering:
    """One robot's requests as a caller, and its work as the leader."""

    def __init__(self, core: Core, fleet: FleetStop) -> None:
        self._robot = core.config.robot
        self._tick_ns = core.config.tick_ns
        self._sender = core.sender
        self._fleet = fleet
        # The newest request of each member.
        self._requests: dict[str, _Request] = {}
        self._round: _Round | None = None

    @property
    def has_requests(self) -> bool:
        """Whether this robot must ask all robots for other callers."""
        return bool(self._requests)

    @property
    def _interval_ns(self) -> int:
        return ASK_NS * self._fleet.poll_stretch

    def ask_leader(self, leader: str) -> None:
        """Send the request of this robot's caller, if it is due."""
        if (question := self._fleet.take_question_for_leader()) is not None:
            own = tuple(stop for stop in self._fleet.stops if stop.robot == self._robot)
            self._sender.offer(MotionsWanted(question, own), (leader,), urgent=True)

    def on_response(self, response: GatheredMotions, members: Collection[str]) -> None:
        """Take the motions, unless the leader has other members."""
        robots = sorted(members)
        if response.robots_hash == labels_hash(robots) and len(response.motions) == len(robots):
            pairs = zip(robots, response.motions, strict=True)
            motions = {robot: _MOTIONS[byte] for robot, byte in pairs if byte in _MOTIONS}
            # A question counts from the start of its tick, so rounding down errs on the safe side.
            delay_ticks = response.delay_ms * MILLISECOND // self._tick_ns
            self._fleet.receive_gathered(response.question, delay_ticks, motions)

    def on_request(self, wanted: MotionsWanted, now_ns: int) -> None:
        """Keep a member's request; the caller has taken its stops."""
        self._requests[wanted.question.robot] = _Request(wanted, now_ns)

    def on_asked_all(self, news: StopNews, question: MotionQuery, now_ns: int) -> None:
        """Begin a round, unless one is still waiting for its answers."""
        if self._requests and self._round is None:
            due_ns = now_ns + self._interval_ns // 2
            self._round = _Round(question.number, frozenset(news.stops), now_ns, due_ns)

    def step(self, members: Collection[str], now_ns: int) -> None:
        """Pass on the answers of a round that has ended, and drop old requests."""
        oldest_ns = now_ns - REQUEST_INTERVALS * self._interval_ns
        self._requests = {x: r for x, r in self._requests.items() if r.arrival_ns > oldest_ns}
        ended = self._round
        if not self._requests:
            self._round = None
        elif ended is not None and now_ns >= ended.due_ns:
            self._round = None
            self._respond(ended, sorted(members))

    def _respond(self, ended: _Round, robots: list[str]) -> None:
        fleet = self._fleet
        motions = bytes(
            fleet.report_motion() if x == self._robot else fleet.motion_of(x, ended.number) or 0
            for x in robots
        )
        robots_hash = labels_hash(robots)
        for caller, (wanted, arrival_ns) in self._requests.items():
            delay_ms = (ended.asked_ns - arrival_ns) // MILLISECOND
            has_carried_stops = all(x in ended.stops for x in wanted.stops if fleet.active.holds(x))
            if has_carried_stops and abs(delay_ms) <= DELAY_MS_MAX:
                response = GatheredMotions(wanted.question, delay_ms, robots_hash, motions)
                self._sender.offer(response, (caller,))
