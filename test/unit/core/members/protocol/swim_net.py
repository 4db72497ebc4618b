"""A single SWIM robot whose messages the protocol tests inspect one by one."""

from __future__ import annotations

from random import Random
from typing import Any

from swarm_consensus.core.members.protocol.config import SwimConfig
from swarm_consensus.core.members.protocol.effects import MemberEvent, News, SwimSend
from swarm_consensus.core.members.protocol.messages import Claim, MemberGossip, MemberState, Message
from swarm_consensus.core.members.protocol.swim import Swim

PROBE, TIMEOUT, GOSSIP = 100, 30, 20


def alive(robot: str, incarnation: int = 1, refutations: int = 0) -> Claim:
    return Claim(robot, incarnation, refutations, MemberState.ALIVE)


def suspect(robot: str, accuser: str, incarnation: int = 1, refutations: int = 0) -> Claim:
    return Claim(robot, incarnation, refutations, MemberState.SUSPECT, accuser)


def dead(robot: str, accuser: str, incarnation: int = 1, refutations: int = 0) -> Claim:
    return Claim(robot, incarnation, refutations, MemberState.DEAD, accuser)


def left(robot: str, incarnation: int = 1, refutations: int = 0) -> Claim:
    return Claim(robot, incarnation, refutations, MemberState.LEFT)


class Lone:
    """The robot 'me', with the messages and events it produced since the last `taken`."""

    def __init__(self, *peers: str, seed: int = 1, **settings: Any) -> None:
        base: dict[str, Any] = {
            'ticks_per_second': 100,
            'probe_ticks': PROBE,
            'probe_timeout_ticks': TIMEOUT,
            'gossip_ticks': GOSSIP,
            'sync_ticks': 100_000,
            'reconnect_ticks': 100_000,
        }
        self.config = SwimConfig('me', 1, **(base | settings))
        self.swim = Swim(self.config, Random(seed))
        self.sends: list[SwimSend] = []
        self.events: list[MemberEvent] = []
        for peer in peers:
            self.swim.record_contact(peer, 1)
        # Run until the robot has announced itself and its peers.
        self.pass_time(1)
        for _ in range(60):
            self._gather()
            if not self.swim.queued_updates:
                break
            self.pass_time(1)
        self.taken()

    def _gather(self) -> None:
        while (effects := self.swim.take_effects()) is not None:
            self.sends += effects.send
            self.events += effects.events

    def pass_time(self, ticks: int) -> None:
        """Advance time tick by tick."""
        for _ in range(ticks):
            self.swim.pass_time(1)
            self._gather()

    def hear(self, sender: str, *messages: Message, incarnation: int = 1) -> None:
        """Deliver messages from a sender."""
        for message in messages:
            self.swim.receive(sender, incarnation, message)
            self._gather()

    def gossip(self, sender: str, *claims: Claim) -> None:
        """Deliver a gossip message with the given claims."""
        self.hear(sender, MemberGossip(claims))

    def taken(self) -> list[SwimSend]:
        """Return the messages sent since the last call, and clear the events."""
        sends, self.sends, self.events = self.sends, [], []
        return sends

    def sent(self, kind: type[Any]) -> list[SwimSend]:
        """Return the sent messages of one type."""
        return [send for send in self.sends if isinstance(send.message, kind)]

    def wait_for(self, kind: type[Any], ticks: int = 1_000) -> SwimSend:
        """Advance time until a message of the given type is sent."""
        for _ in range(ticks):
            if self.sent(kind):
                return self.sent(kind)[0]
            self.pass_time(1)
        raise AssertionError(f'no {kind.__name__} within {ticks} ticks')

    def told(self, news: News) -> list[str]:
        """Return the robots for which the given event was reported."""
        return [event.robot for event in self.events if event.news is news]

    def claims(self) -> list[Claim]:
        """Return all broadcast claims."""
        return [c for s in self.sent(MemberGossip) if not s.to for c in s.message.claims]
