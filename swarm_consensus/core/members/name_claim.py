"""
Probes a robot's name, announces it in heartbeats, and detects duplicate names.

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

from collections.abc import Iterable, Set
from dataclasses import dataclass
from typing import Annotated

from swarm_consensus.core.base.bounds import UNSIGNED_64
from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.members.protocol.messages import Ack, Ping
from swarm_consensus.core.radio.wire.frame import FrameHeader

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
# First number of the pings sent to the holder of a name; leader/reach.py uses smaller numbers.
QUESTION_BASE = 1 << 62


@value
class Presence:
    """
    Heartbeat message.

    :param probing: whether the sender is still checking that its name is free.
    :param state_hash: hash of the state of the sender's AGREED subjects; 0 if there are none.
    """

    probing: bool
    state_hash: int = 0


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
class _Probe:
    """
    A peer that is probing its name.

    :ivar heard_ns: arrival time of its last probe.
    :ivar ask_at_ns: earliest time to ping the other robot with this name again.
    """

    nonce: int
    heard_ns: int
    ask_at_ns: int = 0


class NameClaim:
    """
    This robot's claim to its name, and its part in the name probes of its peers.

    :param heard: live view of the peers that this robot has heard from.
    :param signed: whether the swarm has keys, in which case all frames passed in are signed.
    :param liars: how many robots may lie.
    :ivar probing: whether this robot is still probing its name.
    :ivar presence_due_ns: time of the next heartbeat.
    :ivar in_contact: whether a frame from the swarm has arrived, or the robot has no peers.
    :ivar addressed_by: robots that sent direct frames while this robot was probing.
    :ivar must_broadcast: whether the next heartbeat is a broadcast, because it is the first, or
        answers a duplicate name or an unlisted robot.
    """

    def __init__(
        self,
        config: RuntimeConfig,
        *,
        incarnation: int,
        nonce: int,
        now_ns: int,
        heard: Set[str],
        signed: bool,
        liars: int,
    ) -> None:
        self._config = config
        self._configured = frozenset(config.robots)
        self._heard = heard
        self._incarnation = incarnation
        self._nonce = nonce
        self._signed = signed
        self._liars = liars
        self.must_broadcast = True
        self.addressed_by: set[str] = set()
        alone = config.robots == (config.robot,) and not config.open_membership
        self._probe_until_ns = now_ns + config.name_probe_ns * (1 if alone else LONELY_PROBES)
        self.probing = config.name_probe_ns > 0
        self.in_contact = alone
        self._probes: dict[str, _Probe] = {}
        self._probes_sent = 0
        self._probed_ns = 0
        self._in_use_reports = 0
        self._in_use_reporters: set[str] = set()
        self.presence_due_ns = now_ns
        self._impostor_sequences: dict[int, set[int]] = {}

    @property
    def has_heard_all(self) -> bool:
        """Return whether every robot in swarm.yaml has been heard from or is probing."""
        return self._configured <= {self._config.robot, *self._heard, *self._probes}

    def on_first_contact(self, now_ns: int) -> None:
        """Restart the probe timer, because peers can answer from now on."""
        self.in_contact = True
        self._probe_until_ns = now_ns + self._config.name_probe_ns

    def take_due_presence(
        self, now_ns: int, state_hash: int, pressure: float, *, period_ns: int = 0
    ) -> Presence | None:
        """
        Return the heartbeat to send, if one is due.

        :param state_hash: see `Presence`.
        :param pressure: byte budget pressure, 0.0..1.0; it slows the heartbeats, but never enough
            for peers to time out.
        :param period_ns: the time until the next heartbeat, if it is not `presence_period`.
        """
        if now_ns < self.presence_due_ns:
            return None
        # While probing, send often enough for both sides to hear each other within the probe time.
        period = period_ns or self._config.presence_period_ns
        if pressure:
            seldom = max(period, self._config.peer_timeout_ns // PRESENCES_A_TIMEOUT)
            period += int((seldom - period) * pressure)
        if self.probing:
            period = min(period, self._config.name_probe_ns // PROBES)
            if not self._take_probe_slot(period, now_ns):
                return None
        self.presence_due_ns = now_ns + max(period, 1)
        return Presence(self.probing, state_hash)

    def _take_probe_slot(self, period_ns: int, now_ns: int) -> bool:
        """Return whether a probe may be sent, given how many other robots are probing."""
        # Jitter of 0.5 to 1.5, taken from the nonce, keeps robots from probing at the same time.
        interval_ns = len(self._probes) * PROBE_SPACING_NS * (50 + self._nonce % 100) // 100
        if self._probes_sent and interval_ns > period_ns and now_ns < self._probed_ns + interval_ns:
            self.presence_due_ns = self._probed_ns + interval_ns
            if self._probes_sent < PROBES_MIN:
                self._probe_until_ns = max(self._probe_until_ns, self.presence_due_ns + period_ns)
            return False
        self._probes_sent += 1
        self._probed_ns = now_ns
        if self._probes_sent <= PROBES_MIN:
            self._probe_until_ns = max(self._probe_until_ns, now_ns + 2 * period_ns)
        return True

    def finish_probe_if_due(self, now_ns: int, reporters: Set[str]) -> bool:
        """
        Return True once, when the name is found to be free and the robot becomes active.

        :param reporters: peers that have reported this robot's earlier state (past.py). If any has,
            the other reachable peers get extra time.
        """
        if not self.probing or now_ns < self._probe_until_ns:
            return False
        late_ns = (LONELY_PROBES - 1) * self._config.name_probe_ns
        if reporters and now_ns < self._probe_until_ns + late_ns:
            if not self._configured.intersection(self.addressed_by) <= reporters:
                return False
        self.probing = False
        self.must_broadcast = True
        self.presence_due_ns = now_ns
        return True

    def on_peer_probe(self, header: FrameHeader, now_ns: int) -> None:
        """Record a probe for a peer's name."""
        probe = self._probes.get(header.sender)
        if probe is None or probe.nonce != header.nonce:
            self._probes[header.sender] = _Probe(header.nonce, now_ns)
        else:
            probe.heard_ns = now_ns

    def check_probed_name(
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
        if any(isinstance(ack, Ack) and ack.number == question.number for ack in messages):
            del self._probes[header.sender]
            return NameInUse(header.sender, header.incarnation, probe.nonce)
        if now_ns < probe.ask_at_ns:
            return None
        probe.ask_at_ns = now_ns + self._config.name_probe_ns // PROBES
        return question

    def on_name_in_use(self, report: NameInUse, reporter: str) -> bool:
        """
        Record a report that our name is in use.

        :param reporter: the robot that reported it; the other holder of our name reports under it.
        :returns: whether this robot must withdraw.
        """
        if self.probing and (report.robot, report.nonce) == (self._config.robot, self._nonce):
            self._in_use_reports += 1
            self._in_use_reporters.add(reporter)
        believed = (
            self._config.robot in self._in_use_reporters
            or len(self._in_use_reporters) > self._liars
        )
        return self._in_use_reports >= IMPOSTOR_FRAMES and believed

    def reply_to_probe(
        self, header: FrameHeader, their_presence: Presence | None
    ) -> NameInUse | None:
        """Return the reply to a robot that is probing the name we hold."""
        if self.probing or not self._signed:
            return None
        if their_presence is None or not their_presence.probing:
            return None
        return NameInUse(self._config.robot, self._incarnation, header.nonce)

    def on_impostor_frame(
        self, header: FrameHeader, their_presence: Presence | None, now_ns: int
    ) -> bool:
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
        if self._signed and header.incarnation < self._incarnation:
            return False
        they_probe = their_presence is not None and their_presence.probing
        if self.probing != they_probe:
            return self.probing
        return (self._incarnation, self._nonce) < (header.incarnation, header.nonce)
