"""
Tracks when each peer was last heard from, and detects duplicate robot names.

A robot that is silent here may still be alive: the membership asks other robots
(service.py).

Every header shows whether its sender supports direct frames. A robot uses them unless it hears a
peer that does not. It cannot wait for the log to enable them: a large fleet that broadcasts
everything overloads its network before it has elected a leader.

Two robots with the same name would share a vote, so a robot probes its name before taking part. An
active robot answers a probe for its own name immediately, and so does every robot that hears both,
because the middleware may need seconds to connect the two. If two robots start together or meet
after a partition, the one with the earlier boot withdraws, since peers discard its frames as stale.

If the swarm has keys, only a holder of our key can send under our name. Frames signed by our
earlier boots may be replayed, though, so they never make this robot withdraw. The real holder of
the name answers our probe with its unpredictable nonce. Reports from third robots count only if
they outnumber the robots that may lie.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Set
from dataclasses import dataclass
from typing import Annotated

from swarm_consensus.core.base.bounds import UNSIGNED_64
from swarm_consensus.core.base.values import value
from swarm_consensus.core.membership.protocol.messages import Ack, Ping
from swarm_consensus.core.runtime_types.config import RuntimeConfig
from swarm_consensus.core.transport.frame import DIRECT_BIT, FrameHeader

# Heartbeats per peer_timeout when the byte budget is tight; otherwise the configured rate applies.
PRESENCES_A_TIMEOUT = 3
# A single frame may be a delayed one from our previous boot; a live robot sends more.
IMPOSTOR_FRAMES = 2
# Number of heartbeats, and of follow-up pings, during the name probe.
PROBES = 8
# Name probes are broadcasts. Robots that start together share a rate of one probe per
# PROBE_SPACING_NS, as in RTCP (RFC 3550, 6.3). Each still sends at least PROBES_MIN.
PROBE_SPACING_NS = 20_000_000
PROBES_MIN = 3
# Probe time multiplier for a robot that has heard no peer, and so cannot have been warned yet.
LONELY_PROBES = 4
# First number of the pings sent to the holder of a name; reach.py uses smaller numbers.
QUESTION_BASE = 1 << 62
# Peer timeouts of silence after which a robot without direct frames no longer counts.
LEGACY_TIMEOUTS = 5


@value
class Presence:
    """
    Heartbeat message.

    :param probing: whether the sender is still checking that its name is free.
    :param standing: hash of the state of the sender's AGREED subjects; 0 if there are none.
    """

    probing: bool
    standing: int = 0


@value
class NameInUse:
    """
    Notifies a probing robot that another robot already uses its name.

    :param robot: the duplicate name.
    :param incarnation: boot of the robot that is active under the name.
    :param nonce: nonce of the probing robot, which must withdraw.
    """

    robot: str
    # These must hold any value that a frame header can carry.
    incarnation: Annotated[int, UNSIGNED_64]
    nonce: Annotated[int, UNSIGNED_64]


@dataclass(slots=True)
class _Heard:
    at_ns: int
    incarnation: int


@dataclass(slots=True)
class _Probe:
    """
    A peer that is probing its name.

    :ivar heard_ns: arrival time of its last probe.
    :ivar ask_at_ns: earliest time to ping the other robot with this name again.
    """

    nonce: int
    heard_ns: int
    ask_at_ns: int = 0


class PeerTracker:
    """
    This robot's view of which peers are reachable.

    :param signed: whether the swarm has keys, in which case all frames passed in are signed.
    :param liars: how many robots may lie.
    :ivar probing: whether this robot is still probing its name.
    :ivar presence_due_ns: time of the next heartbeat.
    :ivar confirmed_alive: robots that the membership considers alive and not suspect.
    :ivar suspects: robots that the membership suspects.
    :ivar left: robots that have left.
    :ivar deaf: robots that send but receive nothing; they do not count as alive.
    :ivar excluded: robots whose key was revoked; likewise.
    :ivar direct: whether this robot sends direct frames.
    :ivar addressed_by: robots that sent direct frames while this robot was probing.
    :ivar must_broadcast: whether the next heartbeat is a broadcast, because it is the first or
        answers a duplicate name.
    """

    def __init__(
        self,
        config: RuntimeConfig,
        incarnation: int,
        nonce: int,
        now_ns: int,
        signed: bool = False,
        liars: int = 0,
    ) -> None:
        self._config = config
        self._boot = (incarnation, nonce)
        self._signed = signed
        self._liars = liars
        self._heard: dict[str, _Heard] = {}
        # Incremented whenever an absent robot reappears or a robot is forgotten.
        self._changes = 0
        # Cache of `alive`: the result, its expiry time and the inputs it was computed from.
        self._alive: tuple[str, ...] = ()
        self._alive_until_ns = -1
        self._alive_inputs: tuple[int, frozenset[str], frozenset[str]] | None = None
        self.confirmed_alive: frozenset[str] = frozenset()
        self.left: frozenset[str] = frozenset()
        self.suspects: frozenset[str] = frozenset()
        self.deaf: frozenset[str] = frozenset()
        self.excluded: frozenset[str] = frozenset()
        self.direct = self._knows_direct = bool(nonce & DIRECT_BIT)
        self.must_broadcast = True
        self.addressed_by: set[str] = set()
        self._legacy: dict[str, int] = {}
        # When each robot first and last reported being isolated.
        self._isolation: dict[str, tuple[int, int]] = {}
        self._presumed_until_ns: dict[str, int] = {}
        self._contact_ns = now_ns
        self._configured = frozenset(config.robots)
        alone = config.robots == (config.robot,) and not config.open_membership
        self._probe_until_ns = now_ns + config.name_probe_ns * (1 if alone else LONELY_PROBES)
        self.probing = config.name_probe_ns > 0
        self._in_contact = alone
        self._probes: dict[str, _Probe] = {}
        self._probes_sent = 0
        self._probed_ns = 0
        self._told_in_use = 0
        self._tellers: set[str] = set()
        self.presence_due_ns = now_ns
        self._impostor_sequences: dict[int, set[int]] = {}

    @property
    def has_heard_all(self) -> bool:
        """Return whether every robot in swarm.yaml has been heard from or is probing."""
        return self._configured <= {self._config.robot, *self._heard, *self._probes}

    def record_contact(self, now_ns: int) -> None:
        """Record contact with the swarm; the first contact starts the name probe timer."""
        self._contact_ns = now_ns
        if not self._in_contact:
            self._in_contact = True
            self._probe_until_ns = now_ns + self._config.name_probe_ns

    def is_isolated(self, now_ns: int) -> bool:
        """Return whether no frame from the swarm arrived within the peer timeout."""
        return now_ns - self._contact_ns > self._config.peer_timeout_ns

    @property
    def legacy_robots(self) -> tuple[str, ...]:
        """Return the robots that prevent this one from sending direct frames."""
        return tuple(sorted(self._legacy)) if self._knows_direct else (self._config.robot,)

    def note_direct_support(self, header: FrameHeader, now_ns: int) -> None:
        """Record whether the sender of an authentic frame supports direct frames."""
        if not header.nonce & DIRECT_BIT:
            self._legacy[header.sender] = now_ns
            self.direct = False
        elif self._legacy:
            self._legacy.pop(header.sender, None)

    def note_isolation(self, robot: str, isolated: bool, now_ns: int) -> None:
        """Record whether a peer reports that it receives nothing."""
        first_ns, _ = self._isolation.pop(robot, (now_ns, now_ns))
        if isolated:
            self._isolation[robot] = first_ns, now_ns

    def presume_alive(self, robot: str, now_ns: int) -> None:
        """Count a new suspect as alive briefly, so that it can refute the suspicion."""
        self._presumed_until_ns[robot] = now_ns + self._config.peer_timeout_ns // 8
        self._changes += 1

    def expire(self, now_ns: int) -> None:
        """Update `direct` and `deaf`; call on every tick."""
        timeout_ns = self._config.peer_timeout_ns
        if self._knows_direct and not self.direct:
            oldest_ns = now_ns - LEGACY_TIMEOUTS * timeout_ns
            self._legacy = {robot: at for robot, at in self._legacy.items() if at >= oldest_ns}
            self.direct = not self._legacy
        if self._isolation or self.deaf:
            said = {r: at for r, at in self._isolation.items() if now_ns - at[1] <= timeout_ns}
            lasting = {r for r, (first, last) in said.items() if last - first >= timeout_ns}
            # An isolated robot that is already suspected or dead gets no grace period.
            deaf = frozenset(lasting | (said.keys() - self.confirmed_alive))
            self._changes += deaf != self.deaf
            self._isolation = said
            self.deaf = deaf

    def record_frame(self, robot: str, incarnation: int, now_ns: int) -> bool:
        """Record a peer's frame and return whether the peer was absent until now."""
        heard = self._heard.get(robot)
        if heard is None:
            self._heard[robot] = _Heard(now_ns, incarnation)
            self._changes += 1
            return True
        was_gone = now_ns - heard.at_ns > self._config.peer_timeout_ns
        heard.at_ns = now_ns
        heard.incarnation = incarnation
        if was_gone:
            self._changes += 1
        # With direct frames, most members are silent here most of the time.
        return was_gone and not (
            self.direct and robot in self._alive and robot in self.confirmed_alive
        )

    def alive(self, now_ns: int) -> tuple[str, ...]:
        """
        Return the sorted names of the live robots, including this one.

        A robot heard from within the peer timeout is alive regardless of gossip, unless it has
        left. Any other robot is alive if the membership says so; a suspect that is also silent here
        is not.
        """
        standing = (self._changes, self.confirmed_alive, self.left)
        if now_ns <= self._alive_until_ns and standing == self._alive_inputs:
            return self._alive
        limit = self._config.peer_timeout_ns
        peers = {robot for robot, heard in self._heard.items() if now_ns - heard.at_ns <= limit}
        # The result is valid until the longest-silent peer times out; a new peer invalidates it.
        oldest_ns = min((self._heard[robot].at_ns for robot in peers), default=now_ns)
        presumed = {r: until for r, until in self._presumed_until_ns.items() if until >= now_ns}
        self._presumed_until_ns = presumed
        self._alive_until_ns = min([oldest_ns + limit, *presumed.values()])
        self._alive_inputs = standing
        # A robot that hears no peer receives no gossip, so its membership view is stale.
        if peers or not self.direct:
            peers = (peers.union(presumed) - self.left | self.confirmed_alive) - self.deaf
        self._alive = tuple(sorted(peers - self.excluded | {self._config.robot}))
        return self._alive

    def filter_configured(self, robots: tuple[str, ...]) -> tuple[str, ...]:
        """Return the subset of `robots` that is listed in swarm.yaml."""
        if not self._config.open_membership:
            return robots
        return tuple(robot for robot in robots if robot in self._configured)

    def configured_alive(self, now_ns: int) -> tuple[str, ...]:
        """Return the live robots that are listed in swarm.yaml."""
        return self.filter_configured(self.alive(now_ns))

    def heard_since(self, since_ns: int) -> Iterator[tuple[str, int, int]]:
        """Return (robot, incarnation, time in ns) of the peers heard from after `since_ns`."""
        return (
            (robot, heard.incarnation, heard.at_ns)
            for robot, heard in self._heard.items()
            if heard.at_ns > since_ns
        )

    def exclude(self, robots: frozenset[str]) -> None:
        """Set `excluded`, which takes effect without waiting for a timeout."""
        self.excluded = robots
        self._changes += 1

    def forget(self, robot: str) -> None:
        """Discard the state of a long-departed robot."""
        if self._heard.pop(robot, None) is not None:
            self._changes += 1

    def silence(self, robot: str, now_ns: int) -> tuple[int, int]:
        """Return (nanoseconds since last heard or -1, incarnation or 0) of a peer."""
        heard = self._heard.get(robot)
        return (-1, 0) if heard is None else (now_ns - heard.at_ns, heard.incarnation)

    def presence_due(self, now_ns: int, standing: int, pressure: float = 0.0) -> Presence | None:
        """
        Return the heartbeat to send, if one is due.

        :param standing: see `Presence`.
        :param pressure: byte budget pressure, 0.0..1.0; it slows the heartbeats, but never enough
            for peers to time out.
        """
        if now_ns < self.presence_due_ns:
            return None
        # While probing, send often enough for both sides to hear each other within the probe time.
        period = self._config.presence_period_ns
        if pressure:
            seldom = max(period, self._config.peer_timeout_ns // PRESENCES_A_TIMEOUT)
            period += int((seldom - period) * pressure)
        if self.probing:
            period = min(period, self._config.name_probe_ns // PROBES)
            if self.direct and not self._probe_turn(period, now_ns):
                return None
        self.presence_due_ns = now_ns + max(period, 1)
        return Presence(self.probing, standing)

    def _probe_turn(self, period_ns: int, now_ns: int) -> bool:
        """Return whether a probe may be sent, given how many other robots are probing."""
        # Jitter of 0.5 to 1.5, taken from the nonce, keeps robots from probing at the same time.
        interval_ns = len(self._probes) * PROBE_SPACING_NS * (50 + self._boot[1] % 100) // 100
        if self._probes_sent and interval_ns > period_ns and now_ns < self._probed_ns + interval_ns:
            self.presence_due_ns = self._probed_ns + interval_ns
            if self._probes_sent < PROBES_MIN:
                self._probe_until_ns = max(self._probe_until_ns, self.presence_due_ns + period_ns)
            return False
        self._probes_sent = self._probes_sent + 1
        self._probed_ns = now_ns
        if self._probes_sent <= PROBES_MIN:
            self._probe_until_ns = max(self._probe_until_ns, now_ns + 2 * period_ns)
        return True

    def probe_ended(self, now_ns: int, told: Set[str] = frozenset()) -> bool:
        """
        Return True once, when the name is found to be free and the robot becomes active.

        :param told: peers that have reported this robot's earlier state (past.py). If any has, the
            other reachable peers get extra time.
        """
        if not self.probing or now_ns < self._probe_until_ns:
            return False
        late_ns = (LONELY_PROBES - 1) * self._config.name_probe_ns
        if told and now_ns < self._probe_until_ns + late_ns:
            expected = self.addressed_by if self.direct else self._heard
            if not self._configured.intersection(expected) <= told:
                return False
        self.probing = False
        self.must_broadcast = True
        self.presence_due_ns = now_ns
        return True

    def probe_heard(self, header: FrameHeader, now_ns: int) -> None:
        """Record a probe for a peer's name."""
        probe = self._probes.get(header.sender)
        if probe is None or probe.nonce != header.nonce:
            self._probes[header.sender] = _Probe(header.nonce, now_ns)
        else:
            probe.heard_ns = now_ns

    def name_in_use(
        self, header: FrameHeader, messages: Iterable[object], now_ns: int
    ) -> NameInUse | Ping | None:
        """
        Return the message to send when a frame uses a name that another robot is probing.

        First ping the robot that uses the name, and notify the prober only after the reply. A
        congested link may deliver a rebooted robot's old frames while its next boot is probing, but
        only a running robot replies.

        :param header: header of a frame received under the name after the probe.
        :param messages: messages in that frame.
        """
        if not self._probes:
            return None
        probe = self._probes.get(header.sender)
        if probe is None:
            return None
        if probe.nonce == header.nonce or now_ns - probe.heard_ns > self._config.peer_timeout_ns:
            del self._probes[header.sender]
            return None
        question = Ping(QUESTION_BASE + probe.nonce % QUESTION_BASE)
        if any(isinstance(each, Ack) and each.number == question.number for each in messages):
            del self._probes[header.sender]
            return NameInUse(header.sender, header.incarnation, probe.nonce)
        if now_ns < probe.ask_at_ns:
            return None
        probe.ask_at_ns = now_ns + self._config.name_probe_ns // PROBES
        return question

    def told_in_use(self, told: NameInUse, teller: str) -> bool:
        """
        Record a report that our name is in use.

        :param teller: the robot that reported it; the other holder of our name reports under it.
        :returns: whether this robot must withdraw.
        """
        if self.probing and (told.robot, told.nonce) == (self._config.robot, self._boot[1]):
            self._told_in_use += 1
            self._tellers.add(teller)
        believed = self._config.robot in self._tellers or len(self._tellers) > self._liars
        return self._told_in_use >= IMPOSTOR_FRAMES and believed

    def answer(self, header: FrameHeader, their_presence: Presence | None) -> NameInUse | None:
        """Return the reply to a robot that is probing the name we hold."""
        if self.probing or not self._signed:
            return None
        if their_presence is None or not their_presence.probing:
            return None
        return NameInUse(self._config.robot, self._boot[0], header.nonce)

    def impostor(self, header: FrameHeader, their_presence: Presence | None, now_ns: int) -> bool:
        """
        Record a frame that another robot sent under our name.

        :param their_presence: the heartbeat in the frame, if any.
        :returns: whether this robot must withdraw.
        """
        seen = self._impostor_sequences.setdefault(header.nonce, set())
        if len(self._impostor_sequences) > 64:
            self._impostor_sequences = {header.nonce: seen}
        seen.add(header.sequence)
        if not self.probing:
            # Answer a probe immediately so that the newcomer hears us before its probe ends.
            self.presence_due_ns = now_ns
            self.must_broadcast = True
        if len(seen) < IMPOSTOR_FRAMES:
            return False
        seen.clear()
        if self._signed and header.incarnation < self._boot[0]:
            return False
        they_probe = their_presence is not None and their_presence.probing
        if self.probing != they_probe:
            return self.probing
        return self._boot < (header.incarnation, header.nonce)
