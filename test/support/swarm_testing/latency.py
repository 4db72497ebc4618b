"""Measurement of proposal commit latency, run by a probe on the robot's host."""

from __future__ import annotations

from dataclasses import dataclass
import time

from swarm_testing.swarm_probe import DECIDED, SwarmProbe

# Timeout of one proposal; a user on an isolated robot gets an error by then.
PROPOSAL_S = 20.0


@dataclass(frozen=True, slots=True)
class Latencies:
    """
    Latencies measured by one user.

    :ivar leading: latencies in seconds while this robot was the leader.
    :ivar following: latencies in seconds while another robot was the leader.
    :ivar term: the robot's term when the last proposal was answered.
    """

    leading: tuple[float, ...]
    following: tuple[float, ...]
    term: int


def measure(
    probe: SwarmProbe, robot: str, count: int, period: float, wait: float = 0.0
) -> Latencies:
    """
    Propose values sequentially; each must be committed before its timeout.

    :param count: number of proposals.
    :param period: minimum interval between proposals, in seconds.
    :param wait: initial delay in seconds, to stagger the users on different robots.
    """
    probe.turn(wait)
    leading: list[float] = []
    following: list[float] = []
    for number in range(count):
        began = time.monotonic()
        asked = probe.propose(robot, f'load/{robot}', str(number), timeout=PROPOSAL_S)
        answer = probe.proposed(asked)
        took = time.monotonic() - began
        assert answer.status == DECIDED, (robot, number, answer.status, answer.reason)
        (leading if probe.statuses[robot].leader == robot else following).append(took)
        probe.turn(max(0.0, period - took))
    return Latencies(tuple(leading), tuple(following), probe.statuses[robot].term)
