"""
Election and commit latency under a byte budget, when idle and at tenfold overload.

Three robots vote. The load is a belief flood on each voter plus a snapshot transfer to a new fourth
robot, which saturates the bulk class for the whole measurement.
"""

from __future__ import annotations

from array import array
from dataclasses import dataclass
import os
from pathlib import Path
import sys
import time
from types import TracebackType
from typing import Any, Self

import numpy as np

from swarm_consensus.core.transport.budget import wire_bytes
from swarm_consensus.core.transport.frame import TrafficClass
from swarm_testing.belief_flood import BELIEF_BYTES, LABELS, RUNNING, SUBJECT
from swarm_testing.processes import Process, ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import DECIDED, SwarmProbe

BUDGET = 20_000  # bytes per second per robot
TIMES = 10
FLOOD_HZ = 1.1 * TIMES * BUDGET / BELIEF_BYTES
PARAMETERS: dict[str, Any] = {
    'name_probe': 0.0,
    'voters_max': 3,
    'snapshot_entries': 10,
    'trailing_entries': 0,
    'subjects': [SUBJECT],
    f'subject.{SUBJECT}.labels': list(LABELS),
    # One of the four robots has no beliefs, so the subjects stay open and beliefs keep being
    # resent.
    f'subject.{SUBJECT}.quorum': '4',
    f'subject.{SUBJECT}.deadline': 3600.0,
}
VALUE_BYTES = 30_000
VALUES = 40
PROPOSALS = 120
PERIOD_S = 0.05
KILLS = 5
# Time from the start of the load until the queues reach a steady state.
SETTLE_S = 3.0


@dataclass(frozen=True, slots=True)
class Measured:
    """
    Results of one measurement.

    :ivar commits_s: commit latencies of proposals sent to the three robots in turn.
    :ivar elections_s: times from killing a leader until the next is elected.
    :ivar sent_bytes_a_second: send rate of each robot, counting whole frames.
    :ivar offered_bytes_a_second: lowest rate of beliefs offered to any robot; 0 when idle.
    """

    commits_s: tuple[float, ...]
    elections_s: tuple[float, ...]
    sent_bytes_a_second: tuple[float, ...]
    offered_bytes_a_second: float

    @property
    def commit_p50_s(self) -> float:
        return float(np.percentile(self.commits_s, 50))

    @property
    def commit_p99_s(self) -> float:
        return float(np.percentile(self.commits_s, 99))

    @property
    def election_p50_s(self) -> float:
        return float(np.percentile(self.elections_s, 50))

    def __str__(self) -> str:
        rates = ', '.join(f'{rate:.0f}' for rate in self.sent_bytes_a_second)
        return (
            f'commit p50 {self.commit_p50_s * 1e3:.2f} ms, p99 {self.commit_p99_s * 1e3:.2f} ms; '
            f'election p50 {self.election_p50_s:.3f} s, worst {max(self.elections_s):.3f} s; '
            f'{rates} bytes/s sent, {self.offered_bytes_a_second:.0f} bytes/s of beliefs offered'
        )


class Overload:
    """Context manager for the overload scenario; `processes` stops the robots it starts."""

    def __init__(self, processes: ProcessGroup) -> None:
        self._processes = processes
        self._robots = RobotProcesses(processes, 4, PARAMETERS, steady=False)
        self._voters = self._robots.names[:3]
        self._probe = SwarmProbe(self._robots.names)
        self._flood: Process | None = None

    def __enter__(self) -> Self:
        self._probe.__enter__()
        try:
            self._fill()
        except BaseException:
            self._probe.__exit__(None, None, None)
            raise
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._probe.__exit__(kind, error, trace)

    def _fill(self) -> None:
        """Build a large state without a byte budget, then restart all voters with one."""
        probe = self._probe
        for robot in self._voters:
            self._robots.start(robot)
        probe.wait_until_ready(self._voters)
        leader = probe.leader(self._voters)
        value = array('B', np.random.default_rng(1).bytes(VALUE_BYTES))
        for number in range(VALUES):
            asked = probe.propose(leader, f'large/{number}', 'x', value=value)
            assert probe.proposed(asked).status == DECIDED
        self._robots.kill(self._voters)
        probe.forget(self._voters)
        for robot in self._voters:
            self._start(robot)
        probe.wait_until_ready(self._voters)
        probe.turn(SETTLE_S)

    def _start(self, robot: str) -> None:
        self._robots.start(robot, {'bytes_per_second': BUDGET})

    def _load(self) -> None:
        self._start(self._robots.names[3])
        support = str(Path(__file__).resolve().parents[1])
        path = os.pathsep.join([support, os.environ.get('PYTHONPATH', '')]).rstrip(os.pathsep)
        self._flood = self._processes.start(
            [
                *(sys.executable, '-m', 'swarm_testing.belief_flood', *self._voters),
                *('--hz', str(FLOOD_HZ)),
            ],
            'belief_flood',
            {**(self._processes.environment or os.environ), 'PYTHONPATH': path},
        )
        self._flood.wait_for_output(RUNNING)
        self._probe.turn(SETTLE_S)

    def measure(self, loaded: bool, proposals: int = PROPOSALS, kills: int = KILLS) -> Measured:
        """
        Measure elections and commits.

        :param loaded: start the load and keep it running.
        :param kills: number of leaders to kill, one after another.
        """
        if loaded and self._flood is None:
            self._load()
        before = self.statuses()
        commits = [self._commit(number) for number in range(proposals)]
        after = self.statuses()
        rates, offered = [], []
        for robot in self._voters:
            span = _seconds(after[robot].stamp) - _seconds(before[robot].stamp)
            rates.append((_sent(robot, after[robot]) - _sent(robot, before[robot])) / span)
            beliefs = [s[robot].traffic[TrafficClass.BELIEF].offered for s in (before, after)]
            offered.append((beliefs[1] - beliefs[0]) * BELIEF_BYTES / span)
        elections = [self._election() for _ in range(kills)]
        # The last killed robot has only just resumed its load.
        self._probe.turn(2 * SETTLE_S)
        return Measured(tuple(commits), tuple(elections), tuple(rates), min(offered))

    def statuses(self) -> dict[str, Any]:
        """Return a fresh status from each voter."""
        probe = self._probe
        probe.forget(self._voters)
        probe.wait_for(lambda: all(robot in probe.statuses for robot in self._voters))
        return {robot: probe.statuses[robot] for robot in self._voters}

    def _commit(self, number: int) -> float:
        """Return the latency of one proposal, in seconds."""
        probe, robot = self._probe, self._voters[number % len(self._voters)]
        began = time.monotonic()
        answer = probe.proposed(probe.propose(robot, f'load/{robot}', str(number)))
        took = time.monotonic() - began
        assert answer.status == DECIDED, (robot, answer.status, answer.reason)
        probe.turn(max(0.0, PERIOD_S - took))
        return took

    def _election(self) -> float:
        """Kill the leader with -9, restart it, and return the election time in seconds."""
        probe = self._probe
        victim = probe.leader(self._voters)
        others = [robot for robot in self._voters if robot != victim]
        term = probe.statuses[victim].term
        began = time.monotonic()
        self._robots.kill([victim])
        probe.wait_for(
            lambda: any(
                probe.statuses[robot].term > term and probe.statuses[robot].leader in others
                for robot in others
            )
        )
        took = time.monotonic() - began
        probe.forget([victim])
        self._start(victim)
        probe.wait_for(
            lambda: (
                victim in probe.statuses
                and probe.statuses[victim].has_quorum
                and probe.statuses[victim].leader in self._voters
            )
        )
        # Wait until the restarted robot is under load again.
        probe.turn(SETTLE_S / 2)
        return took


def _seconds(stamp: Any) -> float:
    return float(stamp.sec) + stamp.nanosec * 1e-9


def _sent(robot: str, status: Any) -> float:
    """Return the bytes that a robot has sent, counting whole frames."""
    return sum(
        count.bytes + count.frames * wire_bytes(len(robot), 0, 0, 0) for count in status.traffic
    )
