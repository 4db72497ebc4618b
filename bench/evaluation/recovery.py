"""
Recovery of five robot processes with default settings from kills and hangs, under load.

The time runs from the event until a proposal that was made after it is committed. One robot gets a
new proposal every 50 ms. A leader that shuts down still commits for a while, so that row is the
longest pause between two commits until its process has ended, with a proposal every 10 ms. At the
end, every log must have all acknowledged proposals of the load.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
import os
import time
from typing import Any

from swarm_testing.failover import PERIOD_S
from swarm_testing.log_checks import check_logs
from swarm_testing.proposal_load import REQUEST_S, ProposalLoad
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import DECIDED, SwarmProbe

from bench.as_tested import process_group
from bench.evaluation.recovery_simulated import RETRY_S, ROBOTS
from bench.rows import sampled

PAUSE_PROBE_S = 0.01


def rows(rounds: int = 3) -> list[dict[str, Any]]:
    """Measure and return the rows; each fault occurs once in a round."""
    times = defaultdict(list)
    with process_group() as processes:
        # An interpreter option makes each robot a new process. A forked one would skip its imports.
        processes.environment = {**os.environ, 'PYTHONHASHSEED': 'random'}
        swarm = RobotProcesses(processes, ROBOTS, steady=False)
        swarm.start_all()
        with SwarmProbe(swarm.names) as probe:
            faults = _Faults(swarm, probe)
            for _ in range(rounds):
                for name, seconds in faults.each():
                    times[name].append(seconds)
            faults.load.finish()
            check_logs(probe, faults.load)
    return [sampled(name, samples, 's') for name, samples in times.items()]


class _Faults:
    """Causes the faults, each in a complete and healthy swarm."""

    def __init__(self, swarm: RobotProcesses, probe: SwarmProbe) -> None:
        self._swarm = swarm
        self._probe = probe
        self.load = ProposalLoad(probe, swarm.names, PERIOD_S)

    def each(self) -> Iterator[tuple[str, float]]:
        """Cause each fault once, and yield its name and recovery time in seconds."""
        swarm = self._swarm
        leader, asked, other = self._restore()
        yield 'a follower is killed', self._time(asked, swarm[other].kill)
        yield 'that follower restarts, and gets the write', self._time(other, swarm.start_all)
        leader, asked, _ = self._restore()
        yield 'the leader is killed', self._time(asked, swarm[leader].kill)
        leader, asked, _ = self._restore()
        yield 'the leader hangs', self._time(asked, swarm[leader].suspend)
        swarm[leader].resume()
        leader, asked, _ = self._restore()
        yield 'the leader shuts down cleanly', self._longest_pause(asked, swarm[leader].interrupt)
        leader, asked, _ = self._restore()
        swarm.kill(swarm.names)
        yield 'all are killed, and started again', self._time(asked, swarm.start_all)
        self._restore()

    def _restore(self) -> list[str]:
        """Start the missing robots, wait for all, and return the leader and two followers."""
        self._probe.forget(self._swarm.names)
        self._swarm.start_all()
        self._probe.wait_until_ready()
        self.load.run_for(10)
        leader = self._probe.leader()
        return [leader, *[robot for robot in self._swarm.names if robot != leader][:2]]

    def _time(self, robot: str, event: Callable[[], object]) -> float:
        began = due = time.monotonic()
        event()
        asked = []

        def committed() -> bool:
            nonlocal due
            if time.monotonic() >= due:
                due = time.monotonic() + RETRY_S
                asked.append(self._probe.propose(robot, 'probe', str(due), timeout=REQUEST_S))
            return any(each.done() and each.result().decision.status == DECIDED for each in asked)

        self.load.run_until(committed)
        return time.monotonic() - began

    def _longest_pause(self, robot: str, event: Callable[[], object]) -> float:
        """Write during the event and once after it; return the longest time without a commit."""
        committed_s = [time.monotonic()]
        due_s = committed_s[0]
        pending = []

        def has_committed_since(since_s: float) -> bool:
            nonlocal due_s
            now_s = time.monotonic()
            if now_s >= due_s:
                due_s = now_s + PAUSE_PROBE_S
                pending.append(self._probe.propose(robot, 'probe', str(now_s), timeout=REQUEST_S))
            for call in [call for call in pending if call.done()]:
                pending.remove(call)
                if call.result().decision.status == DECIDED:
                    committed_s.append(now_s)
            return committed_s[-1] > since_s

        with ThreadPoolExecutor(1) as pool:
            ending = pool.submit(event)
            self.load.run_until(lambda: has_committed_since(0.0) and ending.done())
            ending.result()
        ended_s = time.monotonic()
        self.load.run_until(lambda: has_committed_since(ended_s))
        return max(later_s - earlier_s for earlier_s, later_s in pairwise(committed_s))
