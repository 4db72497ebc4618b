"""
Fleet stop latency, from the service call to zero velocity at the last of five gates.

Each robot has its own network namespace, consensus_node, velocity_gate and a controller that always
drives. Velocity is measured at the base, not taken from the robot's report.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
import sys
import time
from typing import TYPE_CHECKING, Any

from bench.as_tested import process_group
from bench.rows import percentile, row

if TYPE_CHECKING:
    from swarm_testing.namespaces import Hosts
    from swarm_testing.processes import Process, ProcessGroup

ROBOTS = 5
STOPS = 100
P99_GOAL_S, LOSSY_P99_GOAL_S = 0.1, 0.3
LOSS = 0.3
# Default timeout of velocity_gate, and the goal, which allows for heartbeats and ticks.
SILENCE_S, SILENCE_GOAL_S = 1.0, 1.5
START_S = 240.0
SETTLE_S = 5.0


class Fleet:
    """Driving robots, each on its own host."""

    def __init__(self, processes: ProcessGroup, hosts: Hosts) -> None:
        from swarm_testing.robot_processes import RobotProcesses

        self._processes = processes
        self.hosts = hosts
        self.robots = RobotProcesses(processes, ROBOTS, steady=False)
        self.bases: dict[str, Process] = {}
        gate = [
            sys.executable,
            '-m',
            'swarm_consensus.features.stop.node.velocity_gate',
            '--ros-args',
            '-r',
        ]
        for host, robot in enumerate(self.robots.names):
            with hosts.entered(host):
                self.robots.start(robot)
                processes.start([*gate, f'__ns:=/{robot}'], f'gate of {robot}')
                self.bases[robot] = self._start('drive', robot)

    def _start(self, *words: object) -> Process:
        command = [sys.executable, '-m', 'bench.features.stop.stop_base', *map(str, words)]
        return self._processes.start(command, ' '.join(map(str, words)))

    def wait_until_ready(self) -> None:
        """Wait until all robots are driving and know that their peers support stops."""
        for robot in self.robots.names:
            self.robots[robot].wait_for_output('in contact with a quorum', START_S)
            self.bases[robot].wait_for_output('moves', START_S)
        time.sleep(SETTLE_S)

    def stop(self, count: int) -> tuple[list[float], list[list[str]]]:
        """
        Request a fleet stop `count` times at the first robot.

        :returns: the call times, and the robots that were not heard after each call.
        """
        with self.hosts.entered(0):
            person = self._start('stop', self.robots.names[0], count)
        person.wait_for_output('over', START_S + 3.0 * count)
        lines = [line.split() for line in person.output.splitlines()]
        calls = [float(words[1]) for words in lines if words[0] == 'called']
        return calls, [words[1:] for words in lines if words[0] == 'unheard']

    def changes(self) -> dict[str, list[tuple[float, bool]]]:
        """Return the times at which each robot started moving or halted."""
        return {
            robot: [
                (float(line.split()[1]), line.startswith('moves'))
                for line in base.output.splitlines()
                if line.startswith(('moves', 'halted'))
            ]
            for robot, base in self.bases.items()
        }


def halted_after(
    changes: Mapping[str, Sequence[tuple[float, bool]]], called: float
) -> float | None:
    """
    Return the delay until the last robot halted, or None if one was not moving at the call.

    :raises ValueError: a robot was never halted.
    """
    last = called
    for robot, each in changes.items():
        place = bisect_right(each, (called, True))
        if not place or not each[place - 1][1]:
            return None
        if place == len(each):
            raise ValueError(f'{robot} drove on')
        last = max(last, each[place][0])
    return last - called


@contextmanager
def fleet_on(hosts: Hosts, processes: ProcessGroup) -> Iterator[Fleet]:
    """
    Start driving robots on the given hosts.

    :raises NamespacesUnavailable: this machine does not allow network namespaces.
    """
    from swarm_testing.fleet import beyond_loopback

    with beyond_loopback(processes), hosts:
        try:
            fleet = Fleet(processes, hosts)
            fleet.wait_until_ready()
            yield fleet
        finally:
            # A namespace is removed only after all its processes have exited.
            processes.end()


def measure(fleet: Fleet, name: str, goal: float, count: int) -> list[dict[str, Any]]:
    """Stop the robots `count` times and return the rows."""
    calls, _ = fleet.stop(count)
    changes = fleet.changes()
    took = [found for called in calls if (found := halted_after(changes, called)) is not None]
    title = f'stop, {ROBOTS} robots{name}: call to zero at the last gate'
    return [
        row(f'{title}, p50 of {len(took)}', percentile(took, 50), 's'),
        row(f'{title}, p99', percentile(took, 99), 's', goal=goal),
    ]


def cut_off(fleet: Fleet) -> list[dict[str, Any]]:
    """Disconnect a driving robot, stop the others, and return the rows."""
    from swarm_testing.namespaces import Namespaces

    assert isinstance(fleet.hosts, Namespaces)
    away = fleet.robots.names[-1]
    time.sleep(SETTLE_S)
    began = time.monotonic()
    fleet.hosts.cut_off([ROBOTS - 1])
    _, unheard = fleet.stop(1)
    halts = [at for at, moves in fleet.changes()[away] if at > began and not moves]
    if not halts:
        raise ValueError(f'{away} drives on, cut off from all others')
    return [
        row('robot out of reach: to zero velocity by itself', halts[0] - began, 's',
            goal=SILENCE_GOAL_S, floor=SILENCE_S),
        row('robot out of reach: is said not to be heard', float(unheard == [[away]]), '',
            'higher', goal=1.0),
    ]  # fmt: skip


def rows(count: int = STOPS) -> list[dict[str, Any]]:
    """Measure and return the rows, or no rows if network namespaces are unavailable."""
    result: list[dict[str, Any]] = []
    with process_group():
        from swarm_testing.namespaces import Namespaces, NamespacesUnavailable
        from swarm_testing.processes import ProcessGroup
        from swarm_testing.radio import Radio

        try:
            with ProcessGroup() as group, fleet_on(Namespaces(ROBOTS), group) as fleet:
                result += measure(fleet, '', P99_GOAL_S, count) + cut_off(fleet)
            with ProcessGroup() as group, fleet_on(Radio(ROBOTS, LOSS, 0.0), group) as fleet:
                result += measure(fleet, f' at {LOSS:.0%} loss', LOSSY_P99_GOAL_S, count)
            # The first and the last robot are out of each other's range.
            line = Radio(ROBOTS, 0.0, 0.0, reach=ROBOTS - 2)
            with ProcessGroup() as group, fleet_on(line, group) as fleet:
                result += measure(fleet, ', one link missing', P99_GOAL_S, count)
        except NamespacesUnavailable as error:
            print(f'not measured: {error}', file=sys.stderr)
    return result
