"""
Failure detection by direct and indirect probes, one robot per round (SWIM, 3.1 and 4.3).

Robots are probed round-robin, reshuffled on each pass, so each is probed within two passes. The
responses also update this robot's local health (awareness.py).

A robot with neighbours probes only those. If several fail together, it probes every member once,
because other robots may have died along with all their neighbours.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from random import Random

from swarm_consensus.core.members.protocol.awareness import Awareness
from swarm_consensus.core.members.protocol.config import RELAYS_MAX, SwimConfig
from swarm_consensus.core.members.protocol.effects import SwimSend
from swarm_consensus.core.members.protocol.member_table import MemberRecord, MemberTable
from swarm_consensus.core.members.protocol.messages import (
    TARGETS_MAX,
    Ack,
    MemberState,
    Nack,
    Ping,
    PingRequest,
)

NUMBER_BITS = 30
# Factor on `silence_ticks_min` if a round probes several robots. That is more often a full channel
# than several failures, and each false suspicion is broadcast.
SEVERAL_SILENT_STRETCH = 2
# The same during a wave of refutations (member_table.py), whose gossip delays the heartbeats.
WAVE_STRETCH = 4


@dataclass(slots=True)
class _Round:
    """
    A probe round in progress.

    :ivar missing: robots that have not answered.
    :ivar on_ping_request: robots probed in this round.
    :ivar helpers: robots asked for indirect probes, each with whether it responded.
    :ivar refusals: helpers that could not reach the missing robots either.
    """

    number: int
    asked: tuple[str, ...]
    missing: dict[str, None]
    timeout_at: int
    ends_at: int
    helpers: dict[str, bool] = field(default_factory=dict)
    refusals: set[str] = field(default_factory=set)
    called: bool = False


@dataclass(slots=True)
class _Relay:
    """A ping on behalf of another robot."""

    origin: str
    number: int
    missing: dict[str, None]
    nack_at: int


class Probes:
    """
    One robot's probes, including indirect ones for other robots.

    :ivar send: queued outgoing messages.
    :ivar accused: probed suspects and dead robots that have yet to be notified.
    :ivar hubs: preferred helpers.
    :ivar doubted: robots to probe once even though they are not neighbours.
    :ivar silence_ticks_min: a robot that was heard more recently is probed again, not suspected.
    :ivar dropped: number of unsolicited responses and excess requests.
    """

    def __init__(
        self, config: SwimConfig, table: MemberTable, awareness: Awareness, random: Random
    ) -> None:
        self._config = config
        self._table = table
        self._awareness = awareness
        self._random = random
        self._order: list[str] = []
        self._place = 0
        # The neighbours that did not answer in the last round.
        self._failed: set[str] = set()
        self._round: _Round | None = None
        self._relays: dict[int, _Relay] = {}
        # Start at a random number, so that responses meant for an earlier boot do not match.
        self._number = random.getrandbits(NUMBER_BITS)
        # Add jitter, so that robots that start together do not probe together.
        self._round_at = table.now + 1 + random.randrange(config.probe_ticks)
        self._reconnect_at = table.now + 1 + random.randrange(config.reconnect_ticks)
        self.hubs: Collection[str] = ()
        self.doubted: set[str] = set()
        self.silence_ticks_min = 0
        self.send: list[SwimSend] = []
        self.accused: list[MemberRecord] = []
        self.dropped: Counter[str] = Counter()

    @property
    def due(self) -> int:
        """Return the tick at which the next timer fires."""
        due = min(self._round_at, self._reconnect_at)
        current = self._round
        if current is not None:
            due = min(due, current.ends_at if current.called else current.timeout_at)
        return min([due, *(relay.nack_at for relay in self._relays.values())])

    def add_target(self, robot: str) -> None:
        """Insert a new robot at a random position in the probe order (SWIM, 4.3)."""
        place = self._random.randrange(len(self._order) + 1)
        self._order.insert(place, robot)
        if place < self._place:
            self._place += 1

    # -- time -----------------------------------------------------------------------------------

    def step(self) -> None:
        """Run the timers that are due."""
        now = self._table.now
        for number, relay in tuple(self._relays.items()):
            if now >= relay.nack_at:
                del self._relays[number]
                self._queue_message((relay.origin,), Nack(relay.number, tuple(relay.missing)))
        current = self._round
        if current is not None and not current.called and now >= current.timeout_at:
            self._probe_indirectly(current)
        if current is not None and now >= current.ends_at:
            self._end_round(current)
        if now >= self._round_at:
            self._begin_round()
        if now >= self._reconnect_at:
            self._reconnect()

    def align_round(self, ticks: int) -> None:
        """
        Start the next round now if it is due within `ticks`; delay the following one by as much.

        A silent robot is not probed later than without this call.
        """
        table = self._table
        if self._round is not None or self._round_at >= table.now + ticks:
            return
        self._begin_round()
        if self._round is None:
            heard_at = min((m.heard_at for m in table if m.state.is_member), default=table.now)
            latest = heard_at + self._config.fresh_ticks + self._config.probe_ticks
            self._round_at = max(self._round_at, min(table.now + ticks, latest))

    def _begin_round(self) -> None:
        now = self._table.now
        table = self._table
        config = self._config
        if self._round is not None:
            self._end_round(self._round)
        table.reap_departed()
        ticks = self._awareness.scale_timeout(config.probe_ticks)
        self._round_at = now + ticks
        targets = self._targets()
        if not targets:
            self._failed.clear()
            if table.size > 1:
                # All members were heard recently.
                self._awareness.apply_delta(-1)
            return
        self._number += 1
        names = tuple(member.robot for member in targets)
        timeout_at = now + self._awareness.scale_timeout(config.probe_timeout_ticks)
        missing = dict.fromkeys(names)
        self._round = _Round(self._number, names, missing, timeout_at, now + ticks)
        self._queue_message(names, Ping(self._number))
        self.accused += [member for member in targets if member.state is not MemberState.ALIVE]

    def _targets(self) -> list[MemberRecord]:
        """Return the members to probe in this round."""
        table = self._table
        fresh_ticks = self._config.fresh_ticks
        wanted = {
            member.robot: member
            for member in table
            if member.state.is_member and not (fresh_ticks and table.is_recently_heard(member))
        }
        if table.watched:
            self.doubted.intersection_update(wanted)
            doubted = sorted(self.doubted.difference(table.watched))
            self._random.shuffle(doubted)
            names = [*(robot for robot in table.watched if robot in wanted), *doubted][:TARGETS_MAX]
            self.doubted.difference_update(names)
            return [wanted[robot] for robot in names]
        targets: dict[str, MemberRecord] = {}
        while len(targets) < min(self._config.targets_max, len(wanted)):
            if self._place >= len(self._order):
                self._order = [member.robot for member in table if member.state.is_member]
                self._random.shuffle(self._order)
                self._place = 0
            robot = self._order[self._place]
            self._place += 1
            if robot in wanted:
                targets[robot] = wanted[robot]
        return list(targets.values())

    def _probe_indirectly(self, current: _Round) -> None:
        current.called = True
        # Helpers multiply the packets, so they are asked only if a suspicion can follow.
        if all(self._may_be_late(robot, current, current.ends_at) for robot in current.missing):
            return
        able = [
            member.robot
            for member in self._table
            if member.state is MemberState.ALIVE and member.robot not in current.asked
        ]
        if self._table.watched:
            hubs = [robot for robot in able if robot in self.hubs]
            able = hubs if len(hubs) >= self._config.helpers else able
        helpers = self._random.sample(able, min(self._config.helpers, len(able)))
        if helpers:
            current.helpers = dict.fromkeys(helpers, False)
            self._queue_message(tuple(helpers), PingRequest(current.number, tuple(current.missing)))

    def _end_round(self, current: _Round) -> None:
        """Suspect unresponsive robots; silent helpers also degrade the local health."""
        self._round = None
        if not current.missing:
            self._failed.clear()
            return
        silent = sum(not spoke for spoke in current.helpers.values())
        self._awareness.apply_delta(silent if current.helpers else 1)
        now = self._table.now
        accused = [robot for robot in current.missing if not self._may_be_late(robot, current, now)]
        for robot in accused:
            self._table.suspect(robot)
        failed = set(accused).intersection(self._table.watched)
        if len(failed) > 1 and not failed <= self._failed:
            self.doubted.update(member.robot for member in self._table)
            self._round_at = self._table.now
        self._failed = failed

    def _may_be_late(self, robot: str, current: _Round, at: int) -> bool:
        member = self._table.get(robot)
        if member is None or not self.silence_ticks_min:
            return False
        stretch = SEVERAL_SILENT_STRETCH if len(current.asked) > 1 else 1
        if at < self._table.wave_until:
            stretch = WAVE_STRETCH
        return at - member.heard_at < self.silence_ticks_min * stretch

    def _reconnect(self) -> None:
        """
        Occasionally probe a dead robot to see whether it is back.

        Dead robots are not otherwise probed, so partitions would never reconnect. The swarm as a
        whole probes each one about once per interval.
        """
        config = self._config
        table = self._table
        self._reconnect_at = table.now + config.reconnect_ticks
        dead = [member for member in table if member.state is MemberState.DEAD]
        if dead and self._random.random() * table.size < len(dead):
            member = dead[self._random.randrange(len(dead))]
            self._number += 1
            self._queue_message((member.robot,), Ping(self._number))
            self.accused.append(member)

    # -- messages -------------------------------------------------------------------------------

    def on_ping(self, sender: str, ping: Ping) -> None:
        """Answer a ping with an Ack."""
        self._queue_message((sender,), Ack(ping.number, self._config.robot))

    def on_ping_request(self, sender: str, request: PingRequest) -> None:
        """Ping on behalf of another robot."""
        robots = dict.fromkeys(robot for robot in request.robots if robot != self._config.robot)
        if not robots or len(robots) < len(request.robots) or '' in robots or sender in robots:
            self.dropped['MALFORMED'] += 1
            return
        if len(self._relays) >= RELAYS_MAX:
            self.dropped['FULL'] += 1
            return
        self._number += 1
        nack_at = self._table.now + self._config.probe_timeout_ticks
        self._relays[self._number] = _Relay(sender, request.number, robots, nack_at)
        self._queue_message(tuple(robots), Ping(self._number))

    def on_ack(self, sender: str, ack: Ack) -> None:
        """Process an Ack for a pending direct or indirect probe."""
        current = self._round
        if current is not None and ack.number == current.number and ack.robot in current.asked:
            if sender in current.helpers:
                current.helpers[sender] = True
            elif sender != ack.robot:
                self.dropped['UNASKED'] += 1
                return
            member = self._table.get(ack.robot)
            if member is not None:
                member.heard_at = self._table.now
            if ack.robot in current.missing:
                del current.missing[ack.robot]
                if not current.missing:
                    self._awareness.apply_delta(-1)
            return
        relay = self._relays.get(ack.number)
        if relay is None or ack.robot != sender or sender not in relay.missing:
            # The Ack is late, or comes from a dead robot that has returned.
            self.dropped['UNASKED'] += 1
            return
        del relay.missing[sender]
        if not relay.missing:
            del self._relays[ack.number]
        self._queue_message((relay.origin,), Ack(relay.number, sender))

    def on_nack(self, sender: str, nack: Nack) -> None:
        """Record that a helper responded but could not reach the target."""
        current = self._round
        if current is None or nack.number != current.number or sender not in current.helpers:
            self.dropped['UNASKED'] += 1
            return
        current.helpers[sender] = True
        current.refusals.add(sender)
        if len(current.refusals) == len(current.helpers):
            # All helpers have failed, so end the round early.
            self._end_round(current)

    def _queue_message(self, to: Sequence[str], message: Ping | Ack | PingRequest | Nack) -> None:
        self.send.append(SwimSend(tuple(to), message))
