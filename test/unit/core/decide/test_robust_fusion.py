"""Tests of subjects fused in robust mode, with several full runtimes."""

from __future__ import annotations

from random import Random

import numpy as np
import pytest
from swarm_testing.virtual_swarm import VirtualSwarm, names, policy

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import Decision, Gossip, Level, Status
from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.keys import Keys
from swarm_consensus.simulation.network import Faults

HONEST = [(0.7, 0.2, 0.1), (0.6, 0.3, 0.1), (0.8, 0.1, 0.1), (0.5, 0.3, 0.2), (0.7, 0.1, 0.2)]
LIE = (1e-12, 1e-12, 1.0)


def robust(robots: int, liars: int = 1, **changes: object) -> Policy:
    """Return the policy of a robust subject that is republished on every change."""
    settings: dict[str, object] = {
        'level': Level.FUSED,
        'quorum': 1,
        'confidence': 0.0,
        'evidence_age_max_ns': 0,
        'deadline_ns': 3600 * SECOND,
        'gossip': Gossip.ROBUST,
        'liars': liars,
    }
    return policy(robots, **{**settings, **changes})


def newest(swarm: VirtualSwarm, robot: str) -> Decision:
    """Return the latest decision of a robot."""
    return swarm.decisions(robot)[-1]


def bounds() -> tuple[float, float]:
    """Return the lowest and highest confidence in 'cat' that honest evidence can give."""
    logs = np.log(np.array(HONEST))
    logs -= logs.max(axis=1, keepdims=True)
    low, high = logs.min(axis=0), logs.max(axis=0)
    least = [low[0], high[1], high[2]]
    most = [high[0], low[1], low[2]]
    return tuple(float(np.exp(row[0]) / np.exp(row).sum()) for row in (least, most))  # type: ignore[return-value]


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize('loss', [0.3, 0.0])
@pytest.mark.parametrize('signed', [False, True], ids=['no keys', 'keys'])
def test_faulty_robot_is_outvoted_in_full_mesh(loss: float, signed: bool) -> None:
    """Five honest robots outvote one that is certain of a different label."""
    keys: dict[str, Keys] | None = None
    if signed:
        keys = dict(deal('zoo', names(6), 0, Random(1).randbytes))
    swarm = VirtualSwarm(6, 1, Faults(loss=loss), [robust(6)], keys=keys)
    swarm.run(2.0)
    for robot, row in zip(swarm.robots, [*HONEST, LIE], strict=True):
        swarm.believe(robot, *row)
    swarm.run(25.0)
    least, most = bounds()
    for robot in swarm.robots[:5]:
        decision = newest(swarm, robot)
        assert (decision.status, decision.choice) == (Status.DECIDED, 'cat'), decision.reason
        assert least <= decision.confidence <= most
        # The voters and the spread include the liar's evidence.
        assert decision.voters == swarm.robots and decision.robots == 6
        assert decision.spread > 0.3


@pytest.mark.slow
@pytest.mark.soak
def test_sparse_topology_reports_not_robust() -> None:
    """A chain topology yields NOT_ROBUST; the decision is republished once all are connected."""
    swarm = VirtualSwarm(6, policies=[robust(6)])
    for here, one in enumerate(swarm.robots):
        for there, other in enumerate(swarm.robots):
            if abs(here - there) > 1:
                swarm.world.network.cut_one_way(one, other)
    swarm.run(2.0)
    for robot, row in zip(swarm.robots, [*HONEST, HONEST[0]], strict=True):
        swarm.believe(robot, *row)
    swarm.run(12.0)
    for robot in swarm.robots:
        decision = newest(swarm, robot)
        assert (decision.status, decision.choice) == (Status.NOT_ROBUST, 'cat')
        assert '3-robust' in decision.reason and decision.robots == 6
    swarm.world.network.heal()
    swarm.run(12.0)
    for robot in swarm.robots:
        assert newest(swarm, robot).status is Status.DECIDED
        assert newest(swarm, robot).reason == ''


@pytest.mark.slow
def test_robust_estimate_follows_evidence_of_live_robots() -> None:
    """The estimate follows the current evidence of the live robots."""
    swarm = VirtualSwarm(6, policies=[robust(6)])
    swarm.run(2.0)
    for robot in swarm.robots:
        swarm.believe(robot, 0.8, 0.1, 0.1)
    swarm.run(10.0)
    assert newest(swarm, 'r1').choice == 'cat'
    for robot in swarm.robots:
        swarm.believe(robot, 0.1, 0.8, 0.1)
    swarm.run(40.0)
    assert {newest(swarm, robot).choice for robot in swarm.robots} == {'dog'}
    swarm.world.crash('r6')
    swarm.run(20.0)
    for robot in swarm.robots[:5]:
        assert newest(swarm, robot).voters == swarm.robots[:5]
        assert newest(swarm, robot).status is Status.DECIDED


def test_not_robust_decision_does_not_complete_request() -> None:
    """A decision that liars may have influenced does not complete a pending request."""
    swarm = VirtualSwarm(3, policies=[robust(3)])
    swarm.run(2.0)
    key = swarm.decide('r1', timeout=20.0)
    for robot in swarm.robots:
        swarm.believe(robot, 0.8, 0.1, 0.1)
    swarm.run(15.0)
    assert newest(swarm, 'r1').status is Status.NOT_ROBUST
    assert swarm.decision_for(key) is None
    swarm.run(10.0)
    answer = swarm.decision_for(key)
    assert answer is not None and answer.status is Status.UNDECIDED
