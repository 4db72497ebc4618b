"""Observer interface for simulation events; observers must not modify the world."""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.log.raft.entry import Restored
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.radio.wire.frame import Frame


class Observer:
    """Base observer, notified of all events in order; its hooks do nothing."""

    def booted(self, now_ns: int, robot: str, runtime: RobotRuntime, restored: Restored) -> None:
        """Handle a robot's boot, with the state restored from its disk."""

    def crashed(self, now_ns: int, robot: str, where: str) -> None:
        """Handle a robot's crash; `where` is the crash point, or '' between steps."""

    def rolled_back(self, now_ns: int, robot: str) -> None:
        """Handle the rollback of a stopped robot's disk to an older copy."""

    def sent(self, now_ns: int, robot: str, frames: Sequence[Frame]) -> None:
        """Handle frames sent by a robot, as they were before their encryption."""

    def wrote(self, now_ns: int, robot: str, persist: Persist) -> None:
        """Handle a write that has become durable, before the robot is notified."""

    def stepped(self, now_ns: int, robot: str, outputs: Sequence[Output]) -> None:
        """Handle the end of a step; `outputs` is empty if a crash interrupted it."""

    def noted(self, now_ns: int, text: str) -> None:
        """Handle a text note about a fault or a client action."""


class Observers(Observer):
    """
    An observer that forwards each event to several others.

    :param observers: the observers, in notification order.
    """

    def __init__(self, *observers: Observer) -> None:
        self._observers = observers

    def booted(self, now_ns: int, robot: str, runtime: RobotRuntime, restored: Restored) -> None:
        """Forward the boot to all observers."""
        for observer in self._observers:
            observer.booted(now_ns, robot, runtime, restored)

    def crashed(self, now_ns: int, robot: str, where: str) -> None:
        """Forward the boot to all observers."""
        for observer in self._observers:
            observer.crashed(now_ns, robot, where)

    def rolled_back(self, now_ns: int, robot: str) -> None:
        """Forward the boot to all observers."""
        for observer in self._observers:
            observer.rolled_back(now_ns, robot)

    def sent(self, now_ns: int, robot: str, frames: Sequence[Frame]) -> None:
        """Forward the boot to all observers."""
        for observer in self._observers:
            observer.sent(now_ns, robot, frames)

    def wrote(self, now_ns: int, robot: str, persist: Persist) -> None:
        """Forward the boot to all observers."""
        for observer in self._observers:
            observer.wrote(now_ns, robot, persist)

    def stepped(self, now_ns: int, robot: str, outputs: Sequence[Output]) -> None:
        """Forward the boot to all observers."""
        for observer in self._observers:
            observer.stepped(now_ns, robot, outputs)

    def noted(self, now_ns: int, text: str) -> None:
        """Forward the boot to all observers."""
        for observer in self._observers:
            observer.noted(now_ns, text)
