"""
Missions with action steps for the simulation of stops (`stops.py`).

Each robot has an action server, which outlives its consensus_node and needs time to cancel a goal.
The runtime and the goal journal are the real ones; this module takes the place of the ROS client.
"""

from __future__ import annotations

from dataclasses import dataclass
from random import Random
from typing import Any

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.fleet.missions.engine.context import Mission
from swarm_consensus.features.fleet.missions.engine.payload import pack, unpack
from swarm_consensus.features.fleet.missions.engine.registry import Registry
from swarm_consensus.features.fleet.missions.messages import (
    ActivityEnded,
    ActivityJob,
    ActivityStop,
)
from swarm_consensus.features.fleet.missions.protocol.activity_policy import ANY_ROBOT, Delivery
from swarm_consensus.features.fleet.missions.protocol.operations import BeginMission, EndKind
from swarm_consensus.features.fleet.missions.runtime.goal_journal import GoalJournal
from swarm_testing.simulations.event_log.fragile_folder import FragileFolder

ACTION = 'move'
CANCEL_NS = SECOND // 2
# A goal of this duration ends only when it is cancelled.
ENDLESS_S = 10_000


async def trip(mission: Mission, steps: Any) -> None:
    """Run action steps one after another."""
    for robot, seconds, delivery, limit in steps:
        await mission.activity(
            ACTION, seconds, robot=robot, delivery=Delivery(delivery), start_to_close=limit
        )


def registry(_robot: str) -> Registry:
    """Return the registry for any robot; `ActionServer` executes the activity."""
    return Registry({'trip': trip}, {ACTION: lambda context, seconds: None})


def random_trip(name: str, robots: tuple[str, ...], random: Random) -> BeginMission:
    """Return the operation that starts a mission of three random steps."""
    choices = ('', ANY_ROBOT, *robots), (1, 2, ENDLESS_S), [*map(int, Delivery)], (0, 3)
    steps = [[random.choice(list(each)) for each in choices] for _ in range(3)]
    return BeginMission(name, 'trip', pack(steps, 'the steps'))


@dataclass(slots=True)
class Goal:
    """A goal that runs at a server."""

    job: ActivityJob
    ends_ns: int
    cancelled: bool = False


class ActionServer:
    """
    The action server of one robot, and its client in consensus_node.

    :ivar goals: running goals, by id.
    :ivar started: number of goals started.
    """

    def __init__(self) -> None:
        self.goals: dict[bytes, Goal] = {}
        self.started = 0
        self._disk = FragileFolder({})
        self.boot()

    def boot(self) -> None:
        """Restart the client, keeping only its persisted state."""
        self._inputs: list[Input] = []
        self._awaited: dict[bytes, Goal] = {}
        self._journal = GoalJournal(self._disk, self._inputs.append)

    def deliver(self, output: ActivityJob | ActivityStop, now_ns: int) -> None:
        """Send a goal, or cancel one."""
        if isinstance(output, ActivityStop):
            for goal in self._awaited.values():
                if goal.job.attempt == output.attempt:
                    _cancel(goal, now_ns)
            return
        self.started += 1
        name, seconds = self.started.to_bytes(16, 'big'), unpack(output.input, 'the input')
        assert isinstance(seconds, int)
        self._journal.open(name, ACTION)
        self.goals[name] = self._awaited[name] = Goal(output, now_ns + seconds * SECOND)

    def advance(self, now_ns: int, node_runs: bool) -> list[Input]:
        """Finish the goals that are due and return the inputs for the runtime."""
        self.goals = {name: goal for name, goal in self.goals.items() if now_ns < goal.ends_ns}
        if not node_runs:
            return []
        for name in self._journal.orphans():
            if name in self.goals:
                _cancel(self.goals[name], now_ns)
            else:
                self._journal.close(name)
        for name in sorted(self._awaited.keys() - self.goals.keys()):
            goal = self._awaited.pop(name)
            self._journal.close(name)
            end = EndKind.CANCELLED if goal.cancelled else EndKind.COMPLETED
            self._inputs.append(ActivityEnded(goal.job.attempt, end, b'null'))
        inputs, self._inputs[:] = list(self._inputs), []
        return inputs


def _cancel(goal: Goal, now_ns: int) -> None:
    if now_ns + CANCEL_NS < goal.ends_ns:
        goal.ends_ns, goal.cancelled = now_ns + CANCEL_NS, True
