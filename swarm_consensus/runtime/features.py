"""The one interface by which the loop of a robot knows its features."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, ClassVar

from swarm_consensus.decision.replicated import Applied
from swarm_consensus.decision.replicated_type import ReplicatedType
from swarm_consensus.decision.types import Status
from swarm_consensus.protocols.keyvalue import Event
from swarm_consensus.runtime.core import Core
from swarm_consensus.runtime.events import Output
from swarm_consensus.transport.guard import Receipt

# More ticks than any feature sleeps.
NEVER = 1 << 62


class Feature:
    """
    A feature of one robot; what it does not need it leaves as it is here.

    :cvar requests: types of the requests that it takes, once the robot takes part in its swarm.
    :cvar requests_at_boot: those that it takes even while the robot still listens for its name.
    :cvar messages: types of the messages of other robots that it takes.
    :cvar replicated: its part of the replicated state, where that came after the first release.
    :cvar needs_disk: it takes no messages while the disk is full and the log stands still.
    :cvar rounds_max: how often one step calls it again where what it proposed is committed at once.
    :ivar dormant: nobody has used it in this boot, so time does not concern it: the loop leaves out
        `pass_time`, `on_tick`, `step`, `expire` and `idle_ticks`. The feature ends that itself.
    """

    requests: ClassVar[tuple[type[Any], ...]] = ()
    requests_at_boot: ClassVar[tuple[type[Any], ...]] = ()
    messages: ClassVar[tuple[type[Any], ...]] = ()
    replicated: ClassVar[type[ReplicatedType] | None] = None
    needs_disk: ClassVar[bool] = True
    rounds_max: ClassVar[int] = 1
    dormant = False

    @classmethod
    def is_wanted(cls, core: Core) -> bool:
        """Return whether a robot has this feature."""
        return True

    def __init__(self, core: Core) -> None:
        """Begin with what the storage gave back."""

    def handle(self, request: Any, now_ns: int, outputs: list[Output]) -> None:
        """Take a request of this robot's users in, or answer it at once."""
        raise NotImplementedError

    def receive(
        self, receipt: Receipt[object], message: Any, now_ns: int, outputs: list[Output]
    ) -> None:
        """Take a message of another robot in; the receipt says what is known of its frame."""
        raise NotImplementedError

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """
        Let ticks pass.

        :param ticks_max: most that are worth making up for after a pause.
        """

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Put into the log what is due by time alone; ahead of all steps."""

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """
        Do what is due, once the log is applied as far as it goes.

        :param ticked: time has passed since the last step.
        """

    def needs_time(self) -> bool:
        """Return whether the log has to count time, as something replicated ends by it."""
        return False

    def applied(self, applied: Applied, now_ns: int, outputs: list[Output]) -> None:
        """Note what an entry of the log did; of the key-value store only `caught_up` tells."""

    def caught_up(self, changed: Sequence[Event], outputs: list[Output]) -> None:
        """Note that all is applied that is known to be decided, with these changes of keys."""

    def read_confirmed(self, request_id: str, index: int) -> None:
        """Note that a read of the log may be answered once `index` is applied."""

    def read_failed(
        self, request_id: str, status: Status, reason: str, outputs: list[Output]
    ) -> None:
        """Note that a read of the log could not be confirmed."""

    def installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Note that the replicated state came to where it is by a snapshot."""

    def look_around(self) -> None:
        """Note that a robot is there which was away: it may have missed something, or know more."""

    def expire(self, now_ns: int, outputs: list[Output]) -> None:
        """End the requests whose deadline has passed."""

    def dropped(self) -> Mapping[str, int]:
        """Return how much was not taken in, by the reason."""
        return {}

    def status(self) -> dict[str, Any]:
        """Return the fields of `RobotStatus` that are this feature's."""
        return {}

    def idle_ticks(self, now_ns: int) -> int:
        """Return after how many ticks, at least 1, something could be due by time alone."""
        return NEVER


def with_own(hook: str, features: Iterable[Feature]) -> list[Feature]:
    """Return the features that do something in a method of the interface: most do in few."""
    return [each for each in features if getattr(type(each), hook) is not getattr(Feature, hook)]


def ticks_until(due_ns: int | None, now_ns: int, tick_ns: int) -> int:
    """Return after how many ticks, at least 1, a time has come; None: it never does."""
    return NEVER if due_ns is None else max(1, -(-(due_ns - now_ns) // tick_ns))
