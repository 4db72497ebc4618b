"""
The peers to which a robot talks regularly, so that its idle cost does not grow with the fleet.

The members form a ring, ordered by a hash of their names. Each sends its heartbeat to two
neighbours on either side and monitors them. An update is broadcast once by its origin; relays,
repeats and digests go only to the neighbours. In a swarm of up to five, all robots are neighbours.

If every robot hears its neighbours, the ring is connected. A robot with a neighbour that is alive
but out of range is *searching*: it sends to all robots in range, and they add it to their peers. An
occasional broadcast finds robots that are not known to be alive.

A robot that hears nobody is *cut off*, and keeps its peers. After an outage of the access point,
the swarm therefore goes on as it was, instead of forming anew.
"""

from __future__ import annotations

from collections.abc import Callable

from swarm_consensus.core.base.scale import Scale
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.members.peer_tracker import PeerTracker
from swarm_consensus.core.members.ring import ring_neighbours
from swarm_consensus.core.settings.consensus import ConsensusSettings

SEARCHERS_MAX = 8
# Duration of a search, and how long a robot counts as in range after a frame, in peer timeouts.
SEARCH_TIMEOUTS = 5
IN_RANGE_TIMEOUTS = 15
# The heartbeats of a crowded or resting swarm are further apart by up to this factor, and at most
# this part of `peer_timeout`: after half of it, a neighbour would probe.
SLOW_HEARTBEAT_STRETCH = 1.75
SLOW_HEARTBEAT_TIMEOUT_PART = 0.43


def slow_heartbeat_ns(config: ConsensusSettings) -> int:
    """Return the period of the heartbeats in a swarm that is crowded or at rest."""
    period_ns = min(
        config.presence_period_ns * SLOW_HEARTBEAT_STRETCH,
        config.peer_timeout_ns * SLOW_HEARTBEAT_TIMEOUT_PART,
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

    :ivar scale: that of the live robots. `large` says whether it is at least MEDIUM, so that not
        all robots are neighbours, and `is_crowded` whether it is CROWDED.
    :ivar ring: the neighbours that this robot watches.
    :ivar audience: receivers of gossip; () means all robots.
    :ivar channel_robots: number of robots that share this robot's channel, itself included: all
        that are alive, or those in range while it is searching among few.
    :ivar stretch: factor for the period of repeats that go to all robots.
    """

    def __init__(self, config: RuntimeConfig, peers: PeerTracker, nonce: int) -> None:
        self._config = config
        self._peers = peers
        self._period_ns = config.presence_period_ns
        self.scale = Scale.SMALL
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
        if basis == self._basis or self.is_cut_off(now_ns):
            return
        self._basis = basis
        self.scale = Scale.of(len(alive))
        self.large = self.scale >= Scale.MEDIUM
        self.is_crowded = self.scale is Scale.CROWDED
        self.stretch = -(-len(alive) // (Scale.LARGE - 1))
        self.ring = ring_neighbours(robot, peers.suspects.union(alive) if self.large else alive)
        self._since_ns = {each: self._since_ns.get(each, now_ns) for each in self.ring}
        self._choose_audience(now_ns)

    def is_cut_off(self, now_ns: int) -> bool:
        """Return whether none of many peers was heard for a heartbeat's period."""
        return self.large and self._peers.silence_of_all_ns(now_ns) > self._period_ns

    @property
    def gathers(self) -> bool:
        """Whether so many robots hear each other that not all of them may broadcast."""
        return self.scale >= Scale.LARGE and bool(self.audience)

    def peers_in_range(self, now_ns: int) -> list[str]:
        """Return the robots heard lately; only the neighbours if possible, as their links exist."""
        heard = self._peers.heard_since(now_ns - self._config.peer_timeout_ns)
        in_range = [robot for robot, _, _ in heard]
        return [robot for robot in self.ring if robot in in_range] or in_range

    def start_heartbeat(
        self, now_ns: int, *, may_gossip: Callable[[], bool]
    ) -> tuple[bool, Reachability | None]:
        """
        Start a heartbeat; return whether to broadcast it, and any Reachability to attach.

        :param may_gossip: charges an optional broadcast to the channel, or returns False.
        """
        peers = self._peers
        timeout_ns = self._config.peer_timeout_ns
        self._searchers = {r: at for r, at in self._searchers.items() if now_ns - at <= timeout_ns}
        self._update_search(now_ns)
        alive = peers.alive(now_ns)
        robots = max(len(alive), self.channel_robots)
        every = 2 * robots
        if len(peers.filter_configured(alive)) < len(self._config.robots):
            every = max(1, robots // 2) if self.large else 1
        self._beats += 1
        searching = self.large and now_ns < self._search_until_ns
        isolated = peers.is_isolated(now_ns)
        reported = self._reported
        paused_ms = peers.pauses.take_untold_ns() // MILLISECOND
        self._reported = searching or isolated or bool(paused_ms)
        to_all = self._beats % every == 0 and may_gossip()
        to_all |= self.large and not self.audience
        if not (reported or self._reported):
            return to_all, None
        return to_all, Reachability(searching, isolated, peers.waits_for_disk(now_ns), paused_ms)

    def _update_search(self, now_ns: int) -> None:
        is_cut_off = self.is_cut_off(now_ns)
        if is_cut_off and now_ns >= self._search_until_ns:
            # Its silence says nothing about the range of a neighbour.
            self._since_ns = dict.fromkeys(self.ring, now_ns)
            return
        has_silent = (self._has_silent_neighbour(each, now_ns) for each in self.ring)
        if is_cut_off or (self.large and any(has_silent)):
            self._search_until_ns = now_ns + SEARCH_TIMEOUTS * self._config.peer_timeout_ns
        if not is_cut_off:
            self._choose_audience(now_ns)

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
            if len(in_range) + 1 >= Scale.LARGE:
                # Congestion silences neighbours too, and broadcasts would add to it.
                audience.update(ring_neighbours(self._config.robot, in_range))
            else:
                audience.clear()
                self.channel_robots = len(in_range) + 1
        self.audience = tuple(sorted(audience))
