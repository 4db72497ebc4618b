"""
The robot that a mission has for a block: found by the allocator, and kept by the mission's history.

What keeps it is an activity that runs at that robot as long as the block does. So who has the robot
stands in one place, which all robots read: a restart of the robot, of the mission's worker or of
the leader changes nothing. The block loses the robot only when it stays away or goes off duty.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Protocol

from swarm_consensus.missions.engine import Engine
from swarm_consensus.missions.errors import Cancelled, RobotLostError, TimedOutError
from swarm_consensus.missions.handles import ActivityHandle
from swarm_consensus.missions.loop import Future
from swarm_consensus.protocols.missions.events import (
    ActivityCancelled,
    ActivityFailed,
    ActivityLost,
    ActivityStarted,
    ActivityTimedOut,
)


class RobotHandle(ActivityHandle):
    """
    The activity that keeps a robot.

    :ivar found: gives the name of the robot.
    :ivar robot: its name; '': none was found yet.
    :ivar away: nobody knows whether it is there.
    :ivar lost: why it does not come back; '': it may.
    """

    __slots__ = ('away', 'found', 'lost', 'robot')

    def __init__(self, engine: Engine, number: int) -> None:
        super().__init__(engine, number, 'robot', False)
        self.found: Future[str] = Future()
        self.robot = ''
        self.away = False
        self.lost = ''

    def started(self, event: ActivityStarted) -> None:
        """Note that a robot is there for the mission, or is there again."""
        self.robot, self.away = event.robot, False
        self.found.resolve(event.robot)

    def interrupted(self) -> None:
        """Note that the robot was restarted, stays paused, or is not heard of."""
        self.away = True

    def ended(
        self, event: ActivityFailed | ActivityTimedOut | ActivityLost | ActivityCancelled
    ) -> None:
        """Note that the robot is not kept any more."""
        if isinstance(event, ActivityTimedOut):
            self.found.fail(TimedOutError('no robot was found in time'))
        self.lost = event.message if isinstance(event, ActivityFailed) else 'it was restarted again'
        self.resolve(None)


class MissionCalls(Protocol):
    """What the block needs of the mission."""

    @property
    def activity(self) -> Callable[..., ActivityHandle]: ...
    def spawn(self, coroutine: Any) -> Any: ...
    def sleep(self, seconds: float) -> Any: ...
    def wait_until(self, condition: Callable[[], object]) -> Future[None]: ...
    async def select(self, *parts: Any) -> tuple[int, Any]: ...
    def shield(self) -> Any: ...


class HeldRobot:
    """
    A robot that a mission has.

    :ivar name: of the robot.
    :ivar lost: why the mission has it no more; '': it has it.
    """

    def __init__(self, mission: MissionCalls, name: str) -> None:
        self.name = name
        self.lost = ''
        self._mission = mission
        self._steps: list[ActivityHandle] = []

    def activity(self, name: str, input: object = None, **options: Any) -> ActivityHandle:
        """
        Have the robot do something; parameters as in `Mission.activity`.

        :raises RobotLostError: here or when awaited: the mission has lost the robot.
        """
        if self.lost:
            raise RobotLostError(self.name, self.lost)
        self._steps = [step for step in self._steps if not step.done]
        step = self._mission.activity(name, input, robot=self.name, **options)
        self._steps.append(step)
        return step

    def lose(self, reason: str) -> None:
        """End what it is to do."""
        self.lost = reason
        for step in self._steps:
            step.lose(RobotLostError(self.name, reason))


class RobotBlock:
    """
    `async with mission.robot(...) as robot`.

    :param begin: asks for the robot.
    :param patience: how long it may be away, s.
    """

    def __init__(
        self, mission: MissionCalls, begin: Callable[[], RobotHandle], patience: float
    ) -> None:
        self._mission = mission
        self._begin = begin
        self._patience = patience
        self._handle: RobotHandle | None = None
        self._over = False

    async def __aenter__(self) -> HeldRobot:
        handle = self._handle = self._begin()
        try:
            name = await handle.found
        except Cancelled:
            handle.cancel()
            raise
        robot = HeldRobot(self._mission, name)
        # Clean-up in a shield must not wait forever for a robot that is gone.
        with self._mission.shield():
            self._mission.spawn(self._watch(handle, robot))
        return robot

    async def __aexit__(self, *_: object) -> None:
        self._over = True
        if self._handle is not None:
            self._handle.cancel()

    async def _watch(self, handle: RobotHandle, robot: HeldRobot) -> None:
        """Give the robot up when it stays away."""
        mission = self._mission
        while True:
            await mission.wait_until(lambda: self._over or handle.lost or handle.away)
            if handle.away and not (self._over or handle.lost):
                back = mission.wait_until(lambda: self._over or handle.lost or not handle.away)
                timer = mission.sleep(self._patience)
                # A stop pauses the timer: no robot can come back while it holds.
                timer.limits = handle.number
                await mission.select(back, timer)
                if back.done:
                    timer.cancel()
                    continue
                back.cancel()
            if not self._over:
                robot.lose(handle.lost or f'it has been away for {self._patience:g} s')
                handle.cancel()
            return


def place(at: Sequence[float]) -> tuple[float, float, float]:
    """
    Return a place of two or three coordinates.

    :raises ValueError: it has another number of them.
    """
    if len(at) not in (2, 3):
        raise ValueError(f'at is {at!r}; give x and y, or x, y and z, in m')
    x, y, z = (*map(float, at), 0.0)[:3]
    return x, y, z
