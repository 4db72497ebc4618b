"""
Distribution of this robot's sketch and storage of its peers' sketches.

A sketch is resent until acknowledged, then renewed by version number. A sketch that is not renewed
expires, so a robot that fails to withdraw its sketch is soon queried again.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from dataclasses import dataclass

from swarm_consensus.features.mapping.recall.protocol.effects import Effect, RecallSend
from swarm_consensus.features.mapping.recall.protocol.messages import (
    Message,
    Sketch,
    SketchAck,
    SketchMessage,
    SketchNotification,
    SketchRenewal,
)

# In units of `repeat_ticks`.
RESEND, RENEWAL, LIFETIME = 2, 100, 250


@dataclass(slots=True)
class _Given:
    """Delivery state of this robot's sketch for one peer."""

    notification: SketchNotification
    due: int
    pause: int
    acknowledged: bool = False


@dataclass(slots=True)
class _Held:
    """A sketch received from a peer."""

    incarnation: int
    notification: SketchNotification
    confirmed: int


class SketchExchange:
    """
    The sketches that one robot sends and holds; times are in ticks.

    :ivar stretch: factor that scales the renewal period and the lifetime in large swarms.
    """

    def __init__(self, repeat_ticks: int, emit: Callable[[Effect], None]) -> None:
        self._repeat_ticks = repeat_ticks
        self._emit = emit
        self._now = 0
        self.stretch = 1
        self._given: dict[str, _Given] = {}
        self._held: dict[str, _Held] = {}

    def pass_time(self, ticks: int) -> None:
        """Advance time by `ticks`."""
        self._now += ticks

    def publish(self, robots: Iterable[str], sketch: Sketch | None) -> None:
        """Replace this robot's sketch at the given robots; None withdraws it."""
        for robot in robots:
            # Versions are per robot, so that they do not reveal changes meant for other robots.
            before = self._given.get(robot)
            version = 1 if before is None else before.notification.version + 1
            notification = SketchNotification(version, sketch)
            self._given[robot] = _Given(notification, self._now, RESEND * self._repeat_ticks)

    def is_acknowledged(self, robots: Iterable[str]) -> bool:
        """Return whether all given robots have acknowledged the current sketch."""
        return all(self._given[robot].acknowledged for robot in robots if robot in self._given)

    def held(self, robot: str) -> tuple[Sketch, int] | None:
        """Return a robot's sketch and its age, or None if it is missing or expired."""
        held = self._held.get(robot)
        if held is None or held.notification.sketch is None:
            return None
        age = self._now - held.confirmed
        lifetime = LIFETIME * self._repeat_ticks * self.stretch
        return (held.notification.sketch, age) if age < lifetime else None

    def receive(self, sender: str, incarnation: int, message: SketchMessage) -> None:
        """Process a message from another robot."""
        if isinstance(message, SketchAck):
            self._hear_ack(sender, message.version)
            return
        held = self._held.get(sender)
        if held is not None and held.incarnation != incarnation:
            held = None
        if held is not None and message.version < held.notification.version:
            return
        if isinstance(message, SketchNotification):
            self._held[sender] = _Held(incarnation, message, self._now)
            self._emit(RecallSend((sender,), SketchAck(message.version)))
        elif held is not None and message.version == held.notification.version:
            held.confirmed = self._now
        else:
            self._held.pop(sender, None)
            self._emit(RecallSend((sender,), SketchAck(0)))

    def _hear_ack(self, sender: str, version: int) -> None:
        given = self._given.get(sender)
        if given is not None and version in (0, given.notification.version):
            given.acknowledged = bool(version)

    def on_peer_reconnected(self) -> None:
        """Resend now, because a returning robot may have missed a withdrawal or lost sketches."""
        for given in self._given.values():
            given.due, given.pause = self._now, RESEND * self._repeat_ticks

    def ticks_until_due(self) -> int | None:
        """Return the ticks until `send` has work, or None if nothing is scheduled."""
        return min((each.due - self._now for each in self._given.values()), default=None)

    def send(self, there: Collection[str]) -> None:
        """Send the due messages to the reachable robots."""
        receivers: dict[Message, list[str]] = {}
        renewal_ticks = RENEWAL * self._repeat_ticks
        for robot, given in self._given.items():
            if given.due > self._now:
                continue
            message: Message = given.notification
            if given.acknowledged:
                given.pause = renewal_ticks * self.stretch
                message = SketchRenewal(given.notification.version)
            given.due, given.pause = self._now + given.pause, min(2 * given.pause, renewal_ticks)
            if robot in there:
                receivers.setdefault(message, []).append(robot)
        for message, robots in receivers.items():
            self._emit(RecallSend(tuple(robots), message))
