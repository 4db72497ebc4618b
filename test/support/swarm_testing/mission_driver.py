"""Missions in a virtual swarm, whose activities take virtual time too."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Any

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.fleet.missions.engine.payload import pack, unpack
from swarm_consensus.features.fleet.missions.messages import (
    ActivityEnded,
    ActivityJob,
    ActivityKey,
    ActivityStop,
    MissionQueryRequest,
    MissionQueryResponse,
    MissionRequest,
    MissionResponse,
    UserOperation,
)
from swarm_consensus.features.fleet.missions.protocol.events import Event, MissionStatus
from swarm_consensus.features.fleet.missions.protocol.operations import (
    BeginMission,
    CancelMission,
    EndKind,
    Signal,
)
from swarm_consensus.features.fleet.missions.protocol.rows import MissionRow
from swarm_testing.virtual_swarm import VirtualSwarm

Act = Callable[[str, Any], object]


class MissionDriver:
    """
    The user and the activity threads of a swarm with `missions=`.

    :param act: activity implementation, called with the name and input.
    :param takes_ms: duration of each activity.
    :ivar acting: the robot for which `act` is being called.
    :ivar runs: how often each activity was run, by token.
    :ivar jobs: (time, robot, job) for every started attempt.
    :ivar stops: (robot, order) for every attempt that was told to stop.
    """

    def __init__(
        self, swarm: VirtualSwarm, *, act: Act = lambda name, given: given, takes_ms: int = 50
    ) -> None:
        self.swarm = swarm
        self.act = act
        self.acting = ''
        self.takes_ns = takes_ms * MILLISECOND
        self.runs: Counter[str] = Counter()
        self.jobs: list[tuple[int, str, ActivityJob]] = []
        self.stops: list[tuple[str, ActivityStop]] = []
        self._open: dict[tuple[str, int, ActivityKey], ActivityJob] = {}
        swarm.listen(self._heard)

    def _heard(self, time_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, ActivityJob):
            self._begin(time_ns, robot, output)
        elif isinstance(output, ActivityStop):
            self.stops.append((robot, output))
            self._end(robot, self.swarm.world.boots(robot), output.attempt, cancelled=True)

    def _begin(self, time_ns: int, robot: str, job: ActivityJob) -> None:
        self.jobs.append((time_ns, robot, job))
        self.runs[job.token] += 1
        boot = self.swarm.world.boots(robot)
        self._open[robot, boot, job.attempt] = job
        self.swarm.world.at(time_ns + self.takes_ns, lambda: self._end(robot, boot, job.attempt))

    def _end(self, robot: str, boot: int, key: ActivityKey, cancelled: bool = False) -> None:
        job = self._open.pop((robot, boot, key), None)
        if job is None or self.swarm.world.boots(robot) != boot or not self.swarm.world.up(robot):
            return
        if cancelled:
            ended = ActivityEnded(key, EndKind.CANCELLED, kind='Cancelled', message='stopped')
            self.swarm.world.at(
                self.swarm.world.now_ns + 1, lambda: self.swarm.world.put(robot, ended)
            )
            return
        self.acting = robot
        try:
            result = pack(self.act(job.name, unpack(job.input, 'the input')), 'the result')
            ended = ActivityEnded(key, EndKind.COMPLETED, result)
        except ValueError as error:
            ended = ActivityEnded(key, EndKind.FAILED, kind='ValueError', message=str(error))
        self.swarm.world.put(robot, ended)

    def ask(self, robot: str, operation: UserOperation, request_id: str = '') -> int:
        """Send a mission request to a robot and return the key of its response."""
        return self.swarm.request(robot, MissionRequest, operation, request_id, 2 * SECOND)

    def begin(self, robot: str, mission: str, name: str, input: object = None) -> int:
        """Start a mission."""
        return self.ask(
            robot, BeginMission(mission, name, pack(input, 'the input')), f'begin {mission}'
        )

    def signal(self, robot: str, mission: str, name: str, payload: object = None) -> int:
        """Send a signal to a mission."""
        return self.ask(robot, Signal(mission, name, pack(payload, 'the signal')))

    def cancel(self, robot: str, mission: str, reason: str = 'enough') -> int:
        """Request cancellation of a mission."""
        return self.ask(robot, CancelMission(mission, reason))

    def query(self, robot: str, mission: str, name: str, argument: object = None) -> str | object:
        """Query a mission and return the answer or the failure reason."""
        key = self.swarm.request(robot, MissionQueryRequest, mission, name, pack(argument, 'it'))
        told = self.swarm.wait_for(key, MissionQueryResponse, 0)
        return told.reason or unpack(told.answer, 'the answer')

    def taken(self, key: int) -> bool:
        """Return whether a request succeeded."""
        answer = self.swarm.response(key, MissionResponse)
        return answer is not None and answer.status is Status.DECIDED

    def row(self, mission: str, robot: str = '') -> MissionRow | None:
        """Return a mission's row on a robot, by default the most up-to-date one."""
        states = [
            # A recording runtime wraps the real one.
            getattr(runtime, '_runtime', runtime).state
            for each in ([robot] if robot else self.swarm.robots)
            if (runtime := self.swarm.world.runtime(each)) is not None
        ]
        newest = max(states, key=lambda state: state.index, default=None)
        return None if newest is None else newest.missions.get(mission)

    def events(self, mission: str) -> list[Event]:
        """Return the history of a mission."""
        row = self.row(mission)
        return [] if row is None else [each.event for each in row.history]

    def status_of(self, mission: str) -> MissionStatus | None:
        """Return the status of a mission."""
        row = self.row(mission)
        return None if row is None else row.status

    def finish(self, mission: str, seconds: float = 60) -> MissionStatus:
        """Advance time until a mission has ended."""

        def ended() -> bool:
            status = self.status_of(mission)
            return status is not None and status.closed

        self.swarm.run_until(ended, seconds)
        status = self.status_of(mission)
        assert status is not None
        return status
