"""
Robot reservations of missions, made by the allocator and persisted in the history.

A reservation is an activity that runs on the robot for the duration of the block. It is stored in
one place that all robots read, so it survives a restart of the robot, the mission's worker or the
leader. The block loses the robot only if it stays unreachable or goes off duty.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from typing import Any, Protocol

from swarm_consensus.features.fleet.missions.engine.commands import Engine
from swarm_consensus.features.fleet.missions.engine.errors import (
    Cancelled,
    RobotLostError,
    TimedOutError,
)
from swarm_consensus.features.fleet.missions.engine.handles import ActivityHandle
from swarm_consensus.features.fleet.missions.engine.loop import Future
from swarm_consensus.features.fleet.missions.protocol.events import (
    ActivityCancelled,
    ActivityFailed,
    ActivityLost,
    ActivityStarted,
    ActivityTimedOut,
)


class RobotHandle(ActivityHandle):
    """
    Handle of the activity that reserves a robot.

    :ivar found: future of the robot's name.
    :ivar robot: name of the robot; '' until one is found.
    :ivar away: whether the robot is currently unaccounted for.
    :ivar lost: why the robot is permanently lost; '' if it is not.
    """

    __slots__ = ('away', 'found', 'lost', 'robot')

    def __init__(self, engine: Engine, number: int) -> None:
        super().__init__(engine, number, 'robot', False)
        self.found: Future[str] = Future()
        self.robot = ''
        self.away = False
        self.lost = ''

    def started(self, event: ActivityStarted) -> None:
        """Record that a robot has been assigned or has returned."""
        self.robot = event.robot
        self.away = False
        self.found.resolve(event.robot)

    def interrupted(self) -> None:
        """Record that the robot restarted, remains paused or is unreachable."""
        self.away = True

    def ended(
        self, event: ActivityFailed | ActivityTimedOut | ActivityLost | ActivityCancelled
    ) -> None:
        """Record that the reservation has ended."""
        if isinstance(event, ActivityTimedOut):
            self.found.fail(TimedOutError('no robot was found in time'))
        self.lost = event.message if isinstance(event, ActivityFailed) else 'it was restarted again'
        self.resolve(None)


class MissionCalls(Protocol):
    """The subset of the mission API that a robot block uses."""

    @property
    def activity(self) -> Callable[..., ActivityHandle]: ...
    def spawn(self, coroutine: Any) -> Any: ...
    def sleep(self, seconds: float) -> Any: ...
    def wait_until(self, condition: Callable[[], object]) -> Future[None]: ...
    async def select(self, *parts: Any) -> tuple[int, Any]: ...
    def shield(self) -> Any: ...


class HeldRobot:
    """
    A robot reserved by a mission.

    :ivar name: name of the robot.
    :ivar lost: why the mission lost the robot; '' while it is reserved.
    """

    def __init__(self, mission: MissionCalls, name: str) -> None:
        self.name = name
        self.lost = ''
        self._mission = mission
        self._steps: list[ActivityHandle] = []

    def activity(self, name: str, input: object = None, **options: Any) -> ActivityHandle:
        """
        Run an activity on this robot; see `Mission.activity` for the parameters.

        :raises RobotLostError: immediately or when awaited, if the mission has lost the robot.
        """
        if self.lost:
            raise RobotLostError(self.name, self.lost)
        self._steps = [step for step in self._steps if not step.done]
        step = self._mission.activity(name, input, robot=self.name, **options)
        self._steps.append(step)
        return step

    def lose(self, reason: str) -> None:
        """Mark the robot as lost and abandon its steps."""
        self.lost = reason
        for step in self._steps:
            step.lose(RobotLostError(self.name, reason))


class RobotBlock:
    """
    Context manager returned by `mission.robot(...)`.

    :param begin: requests the robot.
    :param patience: seconds that the robot may be unreachable.
    """

    def __init__(
        self, mission: MissionCalls, begin: Callable[[], Awaitable[RobotHandle]], patience: float
    ) -> None:
        self._mission = mission
        self._begin = begin
        self._patience = patience
        self._handle: RobotHandle | None = None
        self._over = False

    async def __aenter__(self) -> HeldRobot:
        handle = await self._begin()
        self._handle = handle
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
        """Release the robot if it stays unreachable."""
        mission = self._mission
        while True:
            await mission.wait_until(lambda: self._over or handle.lost or handle.away)
            if handle.away and not (self._over or handle.lost):
                back = mission.wait_until(lambda: self._over or handle.lost or not handle.away)
                timer = mission.sleep(self._patience)
                # A stop pauses the timer, because no robot can return while the stop is active.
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
    Convert two or three coordinates to (x, y, z).

    :raises ValueError: the number of coordinates is wrong.
    """
    if len(at) not in (2, 3):
        raise ValueError(f'at is {at!r}; give x and y, or x, y and z, in m')
    x, y, z = (*map(float, at), 0.0)[:3]
    return x, y, z
