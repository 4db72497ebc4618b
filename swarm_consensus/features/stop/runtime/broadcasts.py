"""
Broadcasts of stops and questions, and their priority on Wi-Fi.

Other robots relay a stop only unmarked and to a few neighbours, which can take 1 s on a full
channel. So a large swarm broadcasts its first stop in a marked class, and repeats that twice.

Programs that react to one decision make all robots the origin of a stop at once, and in a crowded
swarm their broadcasts would starve the leader's heartbeats. There, an origin sends its stop to the
leader, which broadcasts it. In case the leader does not, the origin broadcasts at its own turn,
unless it has heard a broadcast or knows a stop with an earlier turn. The origin with the earliest
turn therefore never waits for another robot.
"""

from __future__ import annotations

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.radio.pacing.marks import dscp_by_class
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.features.stop.protocol.messages import HoldNews, Stop, StopNews
from swarm_consensus.features.stop.runtime.routes import StopRoutes
from swarm_consensus.features.stop.runtime.turns import turn_delay_ns

# The repeats follow the first broadcast after these times.
REPEAT_AFTER_NS = (80 * MILLISECOND, 160 * MILLISECOND)
# An origin's turn comes after the leader's time, and within a further TURN_DELAY_NS_MAX.
LEADER_TIME_NS = 20 * MILLISECOND
TURN_DELAY_NS_MAX = 100 * MILLISECOND


class StopBroadcasts:
    """Sends one robot's stop messages to all robots."""

    def __init__(self, core: Core, routes: StopRoutes) -> None:
        self._robot = core.config.robot
        self._raft = core.raft
        self._sender = core.sender
        self._routes = routes
        # A learner of a large swarm marks only the class LOG (marks.py).
        marks = dscp_by_class(self._robot, core.config.robots)
        self._marks_elections = bool(marks[TrafficClass.ELECTION])
        # This robot's own stops at its last call of `send`.
        self._own_stops: tuple[Stop, ...] = ()
        # Whether a marked broadcast was sent or planned, or any heard, since the last release.
        self._is_announced = False
        self._turn_ns: int | None = None
        # Times of the remaining repeats, earliest first.
        self._repeats_ns: list[int] = []

    @property
    def has_timer(self) -> bool:
        """Whether a broadcast is planned."""
        return self._turn_ns is not None or bool(self._repeats_ns)

    def on_broadcast_heard(self) -> None:
        """Record that another robot has sent an active stop to all."""
        self._is_announced = True
        self._turn_ns = None

    def on_release(self, remaining: tuple[Stop, ...]) -> None:
        """Announce the remaining stops again, since other robots may not know them yet."""
        self._is_announced = False
        self._turn_ns = None
        if not remaining:
            self._repeats_ns.clear()

    def send(self, message: StopNews | HoldNews, stops: tuple[Stop, ...], now_ns: int) -> None:
        """
        Send a message to all robots, with priority if few robots send such a message.

        Many senders with priority would delay the leader's heartbeats.
        """
        own = tuple(stop for stop in stops if stop.robot == self._robot)
        is_new = bool(own) and own != self._own_stops
        self._own_stops = own
        limits_floods = self._routes.limits_floods
        is_first = own == stops or not limits_floods
        is_first_stop = is_new and is_first
        if is_first_stop and limits_floods and not self._is_announced:
            self._plan_repeats(now_ns)
        needs_priority = is_first_stop or (limits_floods and self._routes.asks_in_turn)
        if needs_priority and not self._marks_elections:
            self._send_marked(message)
            # With a byte budget, only the usual class is sure to leave before the log.
            if limits_floods and not self._sender.budgeted:
                return
        self._offer(message, urgent=True)

    def step(self, stops: tuple[Stop, ...], now_ns: int) -> None:
        """Plan the broadcast of a crowded swarm's stops, and send those that are due."""
        if not stops:
            return
        is_leader = self._raft.leader == self._robot
        if self._routes.is_crowded and not self._is_announced:
            self._plan_turn(stops, is_leader, now_ns)
        if self._turn_ns is not None and now_ns >= self._turn_ns:
            self._plan_repeats(now_ns)
        elif self._repeats_ns and now_ns >= self._repeats_ns[0]:
            del self._repeats_ns[0]
        else:
            return
        if is_leader or min(stops, key=_turn_order).robot == self._robot:
            # Without a question, which each robot would answer.
            self._send_marked(StopNews(stops, (), ()))

    def _plan_turn(self, stops: tuple[Stop, ...], is_leader: bool, now_ns: int) -> None:
        own = next((stop for stop in stops if stop.robot == self._robot), None)
        if is_leader:
            self._turn_ns = now_ns
        elif own is not None and self._turn_ns is None:
            self._turn_ns = now_ns + LEADER_TIME_NS + _turn_order(own)[0]

    def _plan_repeats(self, now_ns: int) -> None:
        self._is_announced = True
        self._turn_ns = None
        self._repeats_ns = [now_ns + delay_ns for delay_ns in REPEAT_AFTER_NS]

    def _send_marked(self, message: StopNews | HoldNews) -> None:
        self._offer(message, TrafficClass.LOG)
        self._sender.skip_linger(TrafficClass.LOG)

    def _offer(
        self,
        message: StopNews | HoldNews,
        in_class: TrafficClass | None = None,
        urgent: bool = False,
    ) -> None:
        """Queue a broadcast. Its stops are not encrypted, so that they never wait for a key."""
        news = message.news if isinstance(message, HoldNews) else message
        if self._sender.encrypts and news.stops:
            stops = StopNews(news.stops, news.questions)
            self._sender.offer(stops, in_class=in_class, urgent=urgent, clear=True)
            if stops == message:
                return
        self._sender.offer(message, in_class=in_class, urgent=urgent)


def _turn_order(stop: Stop) -> tuple[int, str]:
    """Return the delay of a stop's turn, and its robot to break ties."""
    return turn_delay_ns(stop.name, TURN_DELAY_NS_MAX), stop.robot
