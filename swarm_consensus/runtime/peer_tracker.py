"""
Who is heard: when each robot was last, and whether another one bears our name.

A robot that is not heard here need not be gone: the membership asks others
(membership_service.py).

Every header shows whether its sender knows direct frames. A robot uses them unless it hears one
that does not. It cannot wait for the log to say so: a large fleet that broadcasts everything
overloads its network before it has elected a leader.

Two robots of one name would share a vote, so a robot listens before it takes part. An active
robot that hears its own name asked for answers at once, and so does every other robot that hears
both, because a middleware may need seconds until the two hear each other. Of two that start
together, or that meet after a split, the one of the earlier boot gives way: the others hear only
the later one, whose frames make those of an earlier boot old.

Where the swarm has keys, only somebody who has our key can speak under our name. But frames that
an earlier boot of ours has signed may have been recorded, so a frame of an earlier boot is nothing
to give way to. Whoever bears the name answers our probe by its nonce, which nobody knew before.
And of the robots that hear both, some may lie, so more than these must say so.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Set
from dataclasses import dataclass
from typing import Annotated

from swarm_consensus.protocols.bounds import UNSIGNED_64
from swarm_consensus.protocols.gossip.swim.messages import Ack, Ping
from swarm_consensus.protocols.values import value
from swarm_consensus.runtime.config import RuntimeConfig
from swarm_consensus.transport.frame import DIRECT_BIT, FrameHeader

# Signs of life in a peer_timeout where bytes are too few; else as many as are configured.
PRESENCES_A_TIMEOUT = 3
# One frame may be a late one of our own previous boot; a robot that is alive sends more.
IMPOSTOR_FRAMES = 2
# Signs of life, and questions about them, in the time that a robot listens for its name.
PROBES = 8
# Name probes are broadcasts. Robots that start together share a rate of one probe per
# PROBE_SPACING_NS, as in RTCP (RFC 3550, 6.3). Each still sends at least PROBES_MIN.
PROBE_SPACING_NS, PROBES_MIN = 20_000_000, 3
# A robot that hears nobody at all waits so many times longer: nobody could tell it yet.
LONELY_PROBES = 4
# Questions to whoever bears a name have numbers from here; those of reach.py are smaller.
QUESTION_BASE = 1 << 62
# Peer timeouts of silence after which a robot without direct frames no longer counts.
LEGACY_TIMEOUTS = 5


@value
class Presence:
    """
    Sign of life to all robots.

    :param probing: the sender is still listening whether its name is free.
    :param standing: hash of how its subjects of the level AGREED stand; 0 where there are none.
    """

    probing: bool
    standing: int = 0


@value
class NameInUse:
    """
    What a robot tells one that probes for a name, when another one speaks under it as well.

    :param robot: the name.
    :param incarnation: boot of the one that takes part under it.
    :param nonce: of the one that probes, which gives way.
    """

    robot: str
    # As large as anybody may write them into a header.
    incarnation: Annotated[int, UNSIGNED_64]
    nonce: Annotated[int, UNSIGNED_64]


@dataclass(slots=True)
class _Heard:
    at_ns: int
    incarnation: int


@dataclass(slots=True)
class _Probe:
    """
    A robot that listens for its name, as heard here.

    :ivar heard_ns: when it last said so.
    :ivar ask_at_ns: when whoever else speaks under the name may be asked next.
    """

    nonce: int
    heard_ns: int
    ask_at_ns: int = 0


class PeerTracker:
    """
    The robots of the swarm as heard from here.

    :param signed: whether the swarm has keys; all frames told of here are then signed.
    :param liars: how many robots may lie.
    :ivar probing: this robot still listens for its own name.
    :ivar presence_due_ns: when the next sign of life is to be sent.
    :ivar certain: robots that are there by the membership, and no suspects.
    :ivar suspects: robots that the membership suspects.
    :ivar left: robots that have left.
    :ivar deaf: robots that are heard but receive nothing, which do not count as alive.
    :ivar direct: whether this robot sends direct frames.
    :ivar addressed_by: robots that sent direct frames while this one listened for its name.
    :ivar must_broadcast: the next sign of life goes to all: it is the first, or answers a namesake.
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
        # Counts up whenever a robot that was gone is heard, or one is forgotten.
        self._changes = 0
        # Who is there, until when nothing but a change changes that, and of what it was worked out.
        self._alive: tuple[str, ...] = ()
        self._alive_until_ns = -1
        self._alive_of: tuple[int, frozenset[str], frozenset[str]] | None = None
        self.certain: frozenset[str] = frozenset()
        self.left: frozenset[str] = frozenset()
        self.suspects: frozenset[str] = frozenset()
        self.deaf: frozenset[str] = frozenset()
        self.direct = self._knows_direct = bool(nonce & DIRECT_BIT)
        self.must_broadcast = True
        self.addressed_by: set[str] = set()
        self._legacy: dict[str, int] = {}
        # When each robot first and last said that it is isolated.
        self._isolation: dict[str, tuple[int, int]] = {}
        self._presumed_until_ns: dict[str, int] = {}
        self._contact_ns = now_ns
        self._named = frozenset(config.robots)
        alone = config.robots == (config.robot,) and not config.open_membership
        self._probe_until_ns = now_ns + config.name_probe_ns * (1 if alone else LONELY_PROBES)
        self.probing = config.name_probe_ns > 0
        self._in_contact = alone
        self._probes: dict[str, _Probe] = {}
        self._probes_sent = self._probed_ns = 0
        self._told_in_use = 0
        self._tellers: set[str] = set()
        self.presence_due_ns = now_ns
        self._impostor_sequences: dict[int, set[int]] = {}

    @property
    def all_near(self) -> bool:
        """Return whether each robot that swarm.yaml names was heard, or probes for its name."""
        return self._named <= {self._config.robot, *self._heard, *self._probes}

    def contact(self, now_ns: int) -> None:
        """Note that something of the swarm is heard: from now somebody can tell us of our name."""
        self._contact_ns = now_ns
        if not self._in_contact:
            self._in_contact = True
            self._probe_until_ns = now_ns + self._config.name_probe_ns

    def isolated(self, now_ns: int) -> bool:
        """Return whether nothing of the swarm was heard within the peer timeout."""
        return now_ns - self._contact_ns > self._config.peer_timeout_ns

    @property
    def legacy(self) -> tuple[str, ...]:
        """Return the robots because of which this one sends no direct frames."""
        return tuple(sorted(self._legacy)) if self._knows_direct else (self._config.robot,)

    def note_release(self, header: FrameHeader, now_ns: int) -> None:
        """Note whether the sender of an authentic frame knows direct frames."""
        if not header.nonce & DIRECT_BIT:
            self._legacy[header.sender] = now_ns
            self.direct = False
        elif self._legacy:
            self._legacy.pop(header.sender, None)

    def note_isolation(self, robot: str, isolated: bool, now_ns: int) -> None:
        """Note whether a peer says that it receives nothing."""
        first_ns, _ = self._isolation.pop(robot, (now_ns, now_ns))
        if isolated:
            self._isolation[robot] = first_ns, now_ns

    def presume(self, robot: str, now_ns: int) -> None:
        """Count a new suspect as alive for a moment, in which it can refute the suspicion."""
        self._presumed_until_ns[robot] = now_ns + self._config.peer_timeout_ns // 8
        self._changes += 1

    def expire(self, now_ns: int) -> None:
        """Update `direct` and `deaf`; at each tick."""
        timeout_ns = self._config.peer_timeout_ns
        if self._knows_direct and not self.direct:
            oldest_ns = now_ns - LEGACY_TIMEOUTS * timeout_ns
            self._legacy = {robot: at for robot, at in self._legacy.items() if at >= oldest_ns}
            self.direct = not self._legacy
        if self._isolation or self.deaf:
            said = {r: at for r, at in self._isolation.items() if now_ns - at[1] <= timeout_ns}
            lasting = {r for r, (first, last) in said.items() if last - first >= timeout_ns}
            # An isolated robot that is already suspected or dead gets no grace period.
            deaf = frozenset(lasting | (said.keys() - self.certain))
            self._changes += deaf != self.deaf
            self._isolation, self.deaf = said, deaf

    def heard(self, robot: str, incarnation: int, now_ns: int) -> bool:
        """Note a frame of a peer; returns whether the peer was gone until now."""
        heard = self._heard.get(robot)
        if heard is None:
            self._heard[robot] = _Heard(now_ns, incarnation)
            self._changes += 1
            return True
        was_gone = now_ns - heard.at_ns > self._config.peer_timeout_ns
        heard.at_ns, heard.incarnation = now_ns, incarnation
        if was_gone:
            self._changes += 1
        # With direct frames, most members are silent here most of the time.
        return was_gone and not (self.direct and robot in self._alive and robot in self.certain)

    def alive(self, now_ns: int) -> tuple[str, ...]:
        """
        Return the robots that are there, and this one, sorted.

        Whoever was heard here within the peer timeout is, whatever others say, unless it has left.
        Of the others those are that the membership holds for alive; of a suspect that is silent
        here, too, nobody should expect anything.
        """
        standing = (self._changes, self.certain, self.left)
        if now_ns <= self._alive_until_ns and standing == self._alive_of:
            return self._alive
        limit = self._config.peer_timeout_ns
        peers = {robot for robot, heard in self._heard.items() if now_ns - heard.at_ns <= limit}
        # Nobody goes before the one that was silent for longest does, and who comes is a change.
        oldest_ns = min((self._heard[robot].at_ns for robot in peers), default=now_ns)
        presumed = {r: until for r, until in self._presumed_until_ns.items() if until >= now_ns}
        self._presumed_until_ns = presumed
        self._alive_until_ns = min([oldest_ns + limit, *presumed.values()])
        self._alive_of = standing
        # A robot that hears nobody gets no news, so what the membership says is out of date.
        if peers or not self.direct:
            peers = (peers.union(presumed) - self.left | self.certain) - self.deaf
        self._alive = tuple(sorted(peers | {self._config.robot}))
        return self._alive

    def named(self, robots: tuple[str, ...]) -> tuple[str, ...]:
        """Return those of some robots that swarm.yaml names."""
        if not self._config.open_membership:
            return robots
        return tuple(robot for robot in robots if robot in self._named)

    def named_alive(self, now_ns: int) -> tuple[str, ...]:
        """Return the robots that are there and that swarm.yaml names."""
        return self.named(self.alive(now_ns))

    def heard_since(self, since_ns: int) -> Iterator[tuple[str, int, int]]:
        """Return (robot, incarnation, time in ns) of all that were heard after a time."""
        return (
            (robot, heard.incarnation, heard.at_ns)
            for robot, heard in self._heard.items()
            if heard.at_ns > since_ns
        )

    def forget(self, robot: str) -> None:
        """Keep nothing of a robot that is long gone."""
        if self._heard.pop(robot, None) is not None:
            self._changes += 1

    def silence(self, robot: str, now_ns: int) -> tuple[int, int]:
        """Return (nanoseconds since last heard or -1, incarnation or 0) of a peer."""
        heard = self._heard.get(robot)
        return (-1, 0) if heard is None else (now_ns - heard.at_ns, heard.incarnation)

    def presence_due(self, now_ns: int, standing: int, pressure: float = 0.0) -> Presence | None:
        """
        Return the sign of life to send now, if it is time.

        :param standing: see `Presence`.
        :param pressure: 0.0..1.0, how hard it presses that there are too few bytes; signs of life
            then come more seldom, but never so that the others miss this robot.
        """
        if now_ns < self.presence_due_ns:
            return None
        # While probing, often enough that both sides hear each other within the probe.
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
        """Return whether a probe may leave, given how many other robots probe."""
        # Jitter of 0.5 to 1.5, taken from the nonce, keeps robots from probing at the same time.
        interval_ns = len(self._probes) * PROBE_SPACING_NS * (50 + self._boot[1] % 100) // 100
        if self._probes_sent and interval_ns > period_ns and now_ns < self._probed_ns + interval_ns:
            self.presence_due_ns = self._probed_ns + interval_ns
            if self._probes_sent < PROBES_MIN:
                self._probe_until_ns = max(self._probe_until_ns, self.presence_due_ns + period_ns)
            return False
        self._probes_sent, self._probed_ns = self._probes_sent + 1, now_ns
        if self._probes_sent <= PROBES_MIN:
            self._probe_until_ns = max(self._probe_until_ns, now_ns + 2 * period_ns)
        return True

    def probe_ended(self, now_ns: int, told: Set[str] = frozenset()) -> bool:
        """
        Return True once, when the name was found free and the robot takes part from now.

        :param told: robots that have told this one how far it had been (past.py). Where any has,
            there is more time for the others that are heard.
        """
        if not self.probing or now_ns < self._probe_until_ns:
            return False
        late_ns = (LONELY_PROBES - 1) * self._config.name_probe_ns
        if told and now_ns < self._probe_until_ns + late_ns:
            expected = self.addressed_by if self.direct else self._heard
            if not self._named.intersection(expected) <= told:
                return False
        self.probing = False
        self.must_broadcast = True
        self.presence_due_ns = now_ns
        return True

    def probe_heard(self, header: FrameHeader, now_ns: int) -> None:
        """Note that somebody probes whether a peer's name is free."""
        probe = self._probes.get(header.sender)
        if probe is None or probe.nonce != header.nonce:
            self._probes[header.sender] = _Probe(header.nonce, now_ns)
        else:
            probe.heard_ns = now_ns

    def name_in_use(
        self, header: FrameHeader, messages: Iterable[object], now_ns: int
    ) -> NameInUse | Ping | None:
        """
        Return what to say when a name is heard that another robot probes for.

        At first it is a question to whoever speaks under the name, and after the answer it is what
        the one that probes has to know. Frames of a robot that was rebooted may come when its next
        boot probes already, late by a link that was clogged; but only a robot that runs answers.

        :param header: of a frame under the name, after the probe.
        :param messages: those in the frame.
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
        Take note that our name is in use.

        :param teller: robot that says so; our own name where it is the one that bears it.
        :returns: whether this robot gives way.
        """
        if self.probing and (told.robot, told.nonce) == (self._config.robot, self._boot[1]):
            self._told_in_use += 1
            self._tellers.add(teller)
        believed = self._config.robot in self._tellers or len(self._tellers) > self._liars
        return self._told_in_use >= IMPOSTOR_FRAMES and believed

    def answer(self, header: FrameHeader, their_presence: Presence | None) -> NameInUse | None:
        """Return what is to be told to a robot that probes for our name, where we bear it."""
        if self.probing or not self._signed:
            return None
        if their_presence is None or not their_presence.probing:
            return None
        return NameInUse(self._config.robot, self._boot[0], header.nonce)

    def impostor(self, header: FrameHeader, their_presence: Presence | None, now_ns: int) -> bool:
        """
        Take note of a frame under our name by another robot.

        :param their_presence: the sign of life in the frame, where there is one.
        :returns: whether this robot is the one to give way.
        """
        seen = self._impostor_sequences.setdefault(header.nonce, set())
        if len(self._impostor_sequences) > 64:
            self._impostor_sequences = {header.nonce: seen}
        seen.add(header.sequence)
        if not self.probing:
            # Answer a probe at once: the newcomer is to hear us before its probe ends.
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
