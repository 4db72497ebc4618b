"""
Runs the membership protocol (core/members/protocol) in a robot's runtime.

Any frame from a robot counts as a heartbeat. Receive times are checked only when a membership timer
is due, a few times per second, so only membership frames have a cost here.
"""

from __future__ import annotations

from collections.abc import Callable, Container
from random import Random
from typing import TYPE_CHECKING

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.members.messages import MemberChanged
from swarm_consensus.core.members.peer_tracker import PeerTracker
from swarm_consensus.core.members.protocol.config import SwimConfig
from swarm_consensus.core.members.protocol.effects import MemberEvent, News
from swarm_consensus.core.members.protocol.messages import (
    MESSAGE_TYPES,
    MemberGossip,
    MemberState,
    Message,
)
from swarm_consensus.core.members.protocol.swim import MemberView, Swim
from swarm_consensus.core.radio.runtime.sender import Sender

if TYPE_CHECKING:
    from swarm_consensus.core.radio.keys.keyring import Keyring

SWIM_TYPES = frozenset(MESSAGE_TYPES)
# Number of times a leave message is sent, since peers cannot request it again.
FAREWELLS = 3
# Factor by which the timers slow down on an overloaded channel.
OVERLOAD_STRETCH = 4
# In a crowded swarm, a burst of evidence delays frames for longer than a probe waits, and each
# false suspicion is broadcast. So a robot is suspected only after this part of `peer_timeout`.
CROWDED_SILENCE_PERCENT = 90
# Factor on the silence before a suspicion, during congestion and for a while afterwards.
CONGESTED_STRETCH = 2
# Maximum number of silent robots probed by one message.
TARGETS = 8
# Typical size of one claim in a gossip message.
CLAIM_BYTES = 25
GOSSIP_NS = SECOND // 10
RECONNECT_NS = 5 * SECOND

_TEXTS = {
    News.JOINED: 'has joined',
    News.DIED: 'is presumed dead',
    News.LEFT: 'has left',
    News.RETURNED: 'is back',
    News.FORGOTTEN: 'was removed from the member list',
}


def swim_config(
    config: RuntimeConfig, incarnation: int, admitted: Container[str] | None
) -> SwimConfig:
    """
    Return the membership configuration.

    :param admitted: robots allowed to be members; None admits any robot.
    """

    def ticks(duration_ns: int) -> int:
        return max(1, duration_ns // config.tick_ns)

    timeout_ticks = ticks(config.probe_timeout_ns)
    return SwimConfig(
        robot=config.robot,
        incarnation=incarnation,
        named=config.robots,
        repeat_refutations=config.loss_repair,
        admitted=admitted,
        ticks_per_second=ticks(SECOND),
        # Even with long ticks, a round must fit both timeouts.
        probe_ticks=max(ticks(config.probe_period_ns), 2 * timeout_ticks + 1),
        probe_timeout_ticks=timeout_ticks,
        # This makes a silent robot a suspect by the time its peer timeout expires.
        fresh_ticks=ticks(config.peer_timeout_ns // 2),
        targets_max=TARGETS,
        suspicion_multiplier=config.suspicion_multiplier,
        suspicion_stretch=config.suspicion_stretch,
        gossip_ticks=ticks(GOSSIP_NS),
        sync_ticks=ticks(config.sync_period_ns),
        reconnect_ticks=ticks(RECONNECT_NS),
        keep_ticks=ticks(config.member_keep_ns),
        members_max=max(config.members_max, len(config.robots) + 1),
    )


class _RobotsWithKeys:
    """The listed robots, and the guests whose key is valid at the moment."""

    def __init__(self, config: RuntimeConfig, keyring: Keyring) -> None:
        self._named = frozenset(config.robots)
        self._keyring = keyring

    def __contains__(self, robot: object) -> bool:
        return robot in self._named or self._keyring.is_robot(str(robot))


class MembershipService:
    """
    Membership service of one robot.

    :param members: tracker of the frames received from peers.
    :param keyring: the valid keys; None if the swarm has no keys and cannot authenticate guests.
    :param forget: called with a robot whose state must be discarded.
    """

    def __init__(
        self,
        config: RuntimeConfig,
        incarnation: int,
        members: PeerTracker,
        keyring: Keyring | None,
        random: Random,
        forget: Callable[[str], None],
    ) -> None:
        self._forget = forget
        admitted: Container[str] | None = frozenset(config.robots)
        if config.open_membership:
            admitted = None if keyring is None else _RobotsWithKeys(config, keyring)
        self._swim = Swim(swim_config(config, incarnation, admitted), random)
        self._tick_ns = config.tick_ns
        self._stretch = 1
        self._remainder = 0
        self._stall_ticks = max(1, config.probe_timeout_ns // config.tick_ns)
        self._paused_ticks = 0
        self._timeout_ticks = config.peer_timeout_ns // config.tick_ns
        self._crowded_silence_ticks = self._timeout_ticks * CROWDED_SILENCE_PERCENT // 100
        self._members = members
        self._elapsed = 0
        self._due = 1
        self._heard_until_ns = -1
        self._changes = 0

    @property
    def members(self) -> tuple[MemberView, ...]:
        """Return the state of all other robots, sorted by name."""
        if self._paused_ticks < self._timeout_ticks:
            return self._swim.members()
        return tuple(
            replace(each, state=MemberState.SUSPECT) if each.state is MemberState.ALIVE else each
            for each in self._swim.members()
        )

    def incarnation(self, robot: str) -> int:
        """Return a robot's newest known incarnation, or 0 if it is unknown."""
        return self._swim.incarnation(robot)

    @property
    def change_count(self) -> int:
        """Return a number that grows whenever the state of a robot changes."""
        return self._swim.changes

    @property
    def health(self) -> int:
        """Return this robot's local health score; 0 is healthy."""
        return self._swim.health

    @property
    def dropped(self) -> dict[str, int]:
        """Return the number of dropped messages by reason."""
        return self._swim.dropped

    @property
    def ticks_until_due(self) -> int:
        """Return the number of ticks, at least 1, until the next timer is due."""
        return max(1, self._due - self._elapsed)

    def pass_time(self, ticks: int, planned: int, *, overloaded: bool, is_cut_off: bool) -> None:
        """
        Count elapsed ticks.

        :param planned: ticks that this robot intended to sleep. If far more elapsed, it stalled and
            replies may be unread, so the stall does not count against timeouts.
        :param overloaded: whether replies wait in a full channel. The timers then run slower, since
            gossip about false suspicions would keep the channel full.
        :param is_cut_off: whether none of many peers is heard. The timers then stand, since this
            robot's radio is more likely to have failed than all others.
        """
        if is_cut_off:
            self._paused_ticks += ticks
            return
        if self._paused_ticks >= self._timeout_ticks:
            self._swim.compare_soon()
        self._paused_ticks = 0
        if ticks > planned + self._stall_ticks:
            self._swim.on_stall()
        else:
            self._stretch = OVERLOAD_STRETCH if overloaded else 1
            passed, self._remainder = divmod(self._remainder + ticks, self._stretch)
            self._elapsed += passed

    def on_beat(self, ticks: int, now_ns: int) -> None:
        """Run the probe round now, if it is due before the next beat in `ticks`."""
        if self._stretch > 1:
            return
        if self._elapsed < self._due:
            self._note_heard(now_ns)
        self._apply_elapsed_ticks(now_ns)
        self._swim.align_round(ticks)
        self._due = self._swim.ticks_until_due()

    def on_peer_heard(self, robot: str, incarnation: int, now_ns: int) -> None:
        """Immediately record a frame from a previously absent robot or a newer boot."""
        self._apply_elapsed_ticks(now_ns)
        self._swim.record_contact(robot, incarnation)

    def receive(self, sender: str, incarnation: int, message: Message, now_ns: int) -> None:
        """Process a membership message."""
        if isinstance(message, MemberGossip):
            for claim in message.claims:
                if claim.state is MemberState.LEFT and claim.robot == sender:
                    self._members.record_farewell(sender, claim.incarnation)
        if sender not in self._members.deaf:
            self._apply_elapsed_ticks(now_ns)
            self._swim.receive(sender, incarnation, message)

    def step(self, sender: Sender, now_ns: int, outputs: list[Output]) -> None:
        """Run the due timers, then send the resulting messages and emit the events."""
        overlay = sender.overlay
        watched = overlay.ring if overlay.audience else ()
        voters = sender.links.voters
        silence_ticks = 0
        if overlay.is_crowded:
            stretch = CONGESTED_STRETCH if sender.channel.hides_peers(now_ns) else 1
            silence_ticks = self._crowded_silence_ticks * stretch
        self._swim.set_neighbours(watched, overlay.audience, voters, silence_ticks)
        self._swim.throttled = now_ns < sender.channel.gossip.opens_ns
        # An update is broadcast. If all robots relayed it at once, it would cost ten times as much.
        self._swim.piggybacks = overlay.is_crowded and overlay.gathers
        if self._swim.piggybacks and not sender.waits_for_heartbeat(MemberGossip):
            if repeats := self._swim.take_repeats():
                sender.gossip_with_heartbeat(repeats)
        if self._elapsed >= self._due:
            self._apply_elapsed_ticks(now_ns)
        effects = self._swim.take_effects()
        if effects is None:
            return
        self._due = self._swim.ticks_until_due()
        for send in effects.send:
            sender.offer(send.message, send.to)
            if isinstance(send.message, MemberGossip):
                size = CLAIM_BYTES * len(send.message.claims)
                sender.channel.charge_gossip(send.to, size, now_ns)
        for event in effects.events:
            self._report_event(event, outputs)
            if event.news is News.FORGOTTEN:
                sender.links.forget(event.robot)
            elif (
                event.news is News.SUSPECTED
                and watched
                and event.robot in self._members.confirmed_alive
            ):
                self._members.presume_alive(event.robot, now_ns)
        if self._swim.changes != self._changes:
            self._changes = self._swim.changes
            states = {member.robot: member.state for member in self._swim.members()}
            self._members.confirmed_alive = frozenset(
                r for r, s in states.items() if s is MemberState.ALIVE
            )
            self._members.suspects = frozenset(
                r for r, s in states.items() if s is MemberState.SUSPECT
            )
            self._members.left = frozenset(r for r, s in states.items() if s is MemberState.LEFT)

    def leave(self, sender: Sender) -> None:
        """Announce that this robot is leaving."""
        self._swim.leave()
        effects = self._swim.take_effects()
        for _ in range(FAREWELLS):
            for send in () if effects is None else effects.send:
                sender.offer(send.message, send.to)
            sender.send()

    def _apply_elapsed_ticks(self, now_ns: int) -> None:
        """Apply the counted ticks; robots heard from meanwhile need no probe."""
        if self._elapsed >= self._due:
            self._note_heard(now_ns)
        if self._elapsed:
            elapsed = self._elapsed
            self._elapsed = 0
            self._swim.pass_time(elapsed)
            self._due = self._swim.ticks_until_due()

    def _note_heard(self, now_ns: int) -> None:
        since_ns = self._heard_until_ns
        self._heard_until_ns = now_ns
        # The protocol's clock is still `_elapsed` ticks behind, so reduce the age accordingly.
        self._swim.record_contacts(
            (robot, incarnation, (now_ns - at_ns) // self._tick_ns // self._stretch - self._elapsed)
            for robot, incarnation, at_ns in self._members.heard_since(since_ns)
            if robot not in self._members.deaf
        )

    def _report_event(self, event: MemberEvent, outputs: list[Output]) -> None:
        outputs.append(MemberChanged(event.news, event.robot, event.incarnation, event.accuser))
        if event.news is News.FORGOTTEN:
            self._members.forget(event.robot)
            self._forget(event.robot)
        text = _TEXTS.get(event.news)
        if text is not None:
            outputs.append(Notice(f'{event.robot} {text}', warning=event.news is News.DIED))
