"""Pauses the timeouts of mission steps while a stop is active on this robot."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from swarm_consensus.core.runtime.config import MILLISECOND
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.features.missions.engine.handles import ANY_STEP, TimerHandle
from swarm_consensus.features.missions.engine.interpreter import Interpreter
from swarm_consensus.features.missions.protocol.activity_policy import ROBOT_ACTIVITY
from swarm_consensus.features.missions.protocol.bounds import APPEND_EVENTS_MAX
from swarm_consensus.features.missions.protocol.operations import PAUSE_FORMAT, PAUSE_MS, Pause
from swarm_consensus.features.missions.protocol.rows import MissionRow
from swarm_consensus.features.missions.runtime.requests import MISSIONS
from swarm_consensus.features.missions.settings import MissionSettings

RENEW_NS = PAUSE_MS * MILLISECOND // 3


class MissionPauses:
    """
    A mission's worker pauses all of its steps; any other robot pauses those that it runs.

    :param interpreter: returns a mission's interpreter if this robot is its worker.
    """

    def __init__(self, core: Core, interpreter: Callable[[MissionRow], Interpreter | None]) -> None:
        self._core = core
        self._harmless = core.config.of(MissionSettings).harmless_activities
        self._interpreter = interpreter
        # The pauses that were proposed, and when each is due again.
        self._due_ns: dict[Pause, int] = {}

    def reason(self, row: MissionRow) -> str:
        """Return the stop that pauses a mission, or '' if there is none."""
        stopped = self._core.interlock.stopped
        return f'paused, {stopped}' if stopped and self._waits(row) else ''

    def step(self, now_ns: int) -> None:
        """Propose the pauses that are new or due; call it at each tick of a stop."""
        core, before, self._due_ns = self._core, self._due_ns, {}
        if core.state.format < PAUSE_FORMAT:
            return
        for row in core.state.missions.running.values():
            numbers = sorted(core.state.missions.timers.numbers(row.mission) & {*self._own(row)})
            for first in range(0, len(numbers), APPEND_EVENTS_MAX):
                pause = Pause(row.mission, row.run, tuple(numbers[first:][:APPEND_EVENTS_MAX]))
                self._due_ns[pause] = before.get(pause, now_ns)
                if self._due_ns[pause] <= now_ns:
                    self._due_ns[pause] = now_ns + RENEW_NS
                    # If the proposal fails, the next renewal retries it.
                    core.proposals.propose(MISSIONS, pause, lambda outcome: None)

    def _own(self, row: MissionRow) -> Iterator[int]:
        """Yield the numbers of the activities and timers that this robot pauses."""
        robot, held = self._core.config.robot, self._held(row)
        yield from (each for each in held if robot in (row.worker, row.activities[each].robot))
        interpreter = self._interpreter(row)
        if interpreter is not None and self._waits(row):
            for number, handle in interpreter.waiting.items():
                if isinstance(handle, TimerHandle) and handle.limits in (ANY_STEP, *held):
                    yield number

    def _held(self, row: MissionRow) -> list[int]:
        """Return the activities blocked by a stop, including searches for a robot."""
        return [
            number
            for number, activity in row.activities.items()
            if activity.scheduled.name not in self._harmless
            and not (activity.scheduled.name == ROBOT_ACTIVITY and activity.robot)
        ]

    def _waits(self, row: MissionRow) -> bool:
        children = map(self._core.state.missions.running.get, row.children.values())
        return bool(self._held(row)) or any(self._waits(each) for each in children if each)
