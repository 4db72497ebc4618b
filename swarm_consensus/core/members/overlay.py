"""
The peers to which a robot talks regularly, so that its idle cost does not grow with the fleet.

The members form a ring, ordered by a hash of their names. Each sends its heartbeat to two
neighbours on either side and monitors them. An update is broadcast once by its origin; relays,
repeats and digests go only to the neighbours. In a swarm of up to five, all robots are neighbours.

If every robot hears its neighbours, the ring is connected. A robot with a neighbour that is alive
but out of range is *searching*: it sends to all robots in range, and they add it to their peers. An
occasional broadcast finds robots that are not known to be alive.

Congestion causes false suspicions, and gossip about them adds to the congestion. So membership
gossip and broadcast heartbeats are rate-limited, with an equal share for each robot (as in RTCP).
"""

from __future__ import annotations

from collections.abc import Collection

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.members.peer_tracker import PeerTracker
from swarm_consensus.core.members.ring import SIDE, ring_neighbours
from swarm_consensus.core.settings.consensus import ConsensusSettings

SMALL_SWARM = 2 * SIDE + 1
# With more robots in range, a searching robot picks a subset instead of broadcasting. Otherwise
# congestion, which also silences neighbours, would cause more congestion.
IN_RANGE_MAX = 24
SEARCHERS_MAX = 8
# Duration of a search, and how long a robot counts as in range after a frame, in peer timeouts.
SEARCH_TIMEOUTS = 5
IN_RANGE_TIMEOUTS = 15
# Repeats that every robot must receive keep their configured period up to this many robots.
STRETCH_ROBOTS = 10
# From this many robots, periodic messages alone take a quarter of an 802.11n access point.
CROWDED_ROBOTS_MIN = 32
# Heartbeats are then further apart by up to this factor, and at most this part of `peer_timeout`:
# after half of it, a neighbour would probe.
CROWDED_HEARTBEAT_STRETCH = 1.75
CROWDED_HEARTBEAT_TIMEOUT_PART = 0.43
# The rate limit of the whole swarm, and the approximate sizes that count against it.
NEWS_BYTES_PER_SECOND = 600_000
FRAME_BYTES = 200
CLAIM_BYTES = 30
# Burst size of one robot: enough to broadcast a suspicion and then its outcome.
BURST_BROADCASTS = 2


def crowded_heartbeat_ns(config: ConsensusSettings) -> int:
    """Return the period of the heartbeats in a crowded swarm."""
    period_ns = min(
        config.presence_period_ns * CROWDED_HEARTBEAT_STRETCH,
        config.peer_timeout_ns * CROWDED_HEARTBEAT_TIMEOUT_PART,
    )
    return max(config.presence_period_ns, int(period_ns))


@value
class Reachability:
    """
    Sent with the heartbeat while any field is set, and once afterwards.

    :param searching: whether the sender requests the receivers' heartbeats and gossip.
    :param isolated: whether the sender receives no frames.
    :param waits_for_disk: whether that is because a disk write hangs.
    :param paused_ms: the length of a pause of the sender since its last heartbeat, or 0.
    """

    searching: bool
    isolated: bool
    waits_for_disk: bool = False
    paused_ms: int = 0


class Overlay:
    """
    The regular peers of one robot.

    :ivar large: whether not all robots are neighbours.
    :ivar ring: the neighbours that this robot watches.
    :ivar audience: receivers of gossip; () means all robots.
    :ivar channel_robots: number of robots that share this robot's channel, itself included: all
        that are alive, or those in range while it is searching among few.
    :ivar is_crowded: whether periodic messages are sent less often, because of the swarm's size.
    :ivar stretch: factor for the period of repeats that go to all robots.
    """

    def __init__(self, config: RuntimeConfig, peers: PeerTracker, nonce: int) -> None:
        self._config = config
        self._peers = peers
        self.large = False
        self.ring: tuple[str, ...] = ()
        self.audience: tuple[str, ...] = ()
        self.channel_robots = 1
        self.is_crowded = False
        self.stretch = 1
        self._basis: tuple[object, ...] = ()
        self._since_ns: dict[str, int] = {}
        self._searchers: dict[str, int] = {}
        self._search_until_ns = -1
        self._reported = False
        self._size = len(config.robots)
        self._paid_at_ns = 0
        # Start at a random value so that robots do not broadcast simultaneously.
        self._beats = nonce

    def receive(self, sender: str, message: Reachability, now_ns: int) -> None:
        """Process a peer's reachability report."""
        self._peers.note_isolation(sender, message.isolated, now_ns)
        self._peers.note_disk_wait(sender, message.waits_for_disk, now_ns)
        if not message.searching:
            self._searchers.pop(sender, None)
        elif sender in self._searchers or len(self._searchers) < SEARCHERS_MAX:
            self._searchers[sender] = now_ns

    def update(self, now_ns: int) -> None:
        """Update the ring after a membership change."""
        peers = self._peers
        robot = self._config.robot
        alive = peers.alive(now_ns)
        basis = (alive, peers.suspects)
        if basis == self._basis:
            return
        self._basis = basis
        self._size = max(len(self._config.robots), len(alive))
        self.large = len(alive) > SMALL_SWARM
        self.is_crowded = self.large and len(alive) >= CROWDED_ROBOTS_MIN
        self.stretch = -(-len(alive) // STRETCH_ROBOTS) if self.large else 1
        self.ring = ring_neighbours(robot, peers.suspects.union(alive) if self.large else alive)
        self._since_ns = {each: self._since_ns.get(each, now_ns) for each in self.ring}
        self._choose_audience(now_ns)

    def is_throttled(self, now_ns: int) -> bool:
        """Return whether this robot has used up its part of the rate limit."""
        if self._paid_at_ns <= now_ns:
            return False
        burst_ns = self._duration_ns(BURST_BROADCASTS * self._size * FRAME_BYTES)
        return self._paid_at_ns > now_ns + max(SECOND, burst_ns)

    def charge_gossip(self, to: Collection[str], claims: int, now_ns: int) -> None:
        """Charge one gossip frame to the rate limit. An empty `to` means a broadcast."""
        size = (len(to) or self._size) * (FRAME_BYTES + claims * CLAIM_BYTES)
        self._paid_at_ns = max(self._paid_at_ns, now_ns) + self._duration_ns(size)

    def _duration_ns(self, size: int) -> int:
        return size * self._size * SECOND // NEWS_BYTES_PER_SECOND

    def start_heartbeat(self, now_ns: int) -> tuple[bool, Reachability | None]:
        """Start a heartbeat; return whether to broadcast it, and any Reachability to attach."""
        peers = self._peers
        timeout_ns = self._config.peer_timeout_ns
        if self.large and any(self._has_silent_neighbour(each, now_ns) for each in self.ring):
            self._search_until_ns = now_ns + SEARCH_TIMEOUTS * timeout_ns
        self._searchers = {r: at for r, at in self._searchers.items() if now_ns - at <= timeout_ns}
        self._choose_audience(now_ns)
        alive = peers.alive(now_ns)
        every = 2 * len(alive)
        if len(peers.filter_configured(alive)) < len(self._config.robots):
            every = len(alive) // 2 if self.large else 1
        self._beats += 1
        searching = self.large and now_ns < self._search_until_ns
        isolated = peers.is_isolated(now_ns)
        reported = self._reported
        paused_ms = peers.pauses.take_untold_ns() // MILLISECOND
        self._reported = searching or isolated or bool(paused_ms)
        to_all = (isolated or self._beats % every == 0) and not self.is_throttled(now_ns)
        if to_all:
            # An isolated robot also broadcasts Reachability and its gossip: about three frames.
            for _ in range(3 if isolated else 1):
                self.charge_gossip((), 0, now_ns)
        to_all |= self.large and not self.audience
        if not (reported or self._reported):
            return to_all, None
        return to_all, Reachability(searching, isolated, peers.waits_for_disk(now_ns), paused_ms)

    def _has_silent_neighbour(self, robot: str, now_ns: int) -> bool:
        """Return whether a neighbour is silent although a dead one would be suspected by now."""
        silence_ns, _ = self._peers.silence(robot, now_ns)
        watched_ns = now_ns - self._since_ns[robot]
        limit_ns = self._config.peer_timeout_ns
        if silence_ns < 0:
            # This robot knows the neighbour only through gossip.
            return watched_ns > limit_ns // 2
        return (
            robot in self._peers.confirmed_alive and min(silence_ns, watched_ns) > limit_ns * 3 // 2
        )

    def _choose_audience(self, now_ns: int) -> None:
        audience = {*self.ring, *self._searchers} if self.large else set()
        self.channel_robots = len(self._peers.alive(now_ns))
        if audience and now_ns < self._search_until_ns:
            since_ns = now_ns - IN_RANGE_TIMEOUTS * self._config.peer_timeout_ns
            in_range = [robot for robot, _, _ in self._peers.heard_since(since_ns)]
            if len(in_range) > IN_RANGE_MAX:
                audience.update(ring_neighbours(self._config.robot, in_range))
            else:
                audience.clear()
                self.channel_robots = len(in_range) + 1
        self.audience = tuple(sorted(audience))
