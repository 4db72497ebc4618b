"""The level `fused`: each robot combines the evidence that it has, without the log."""

from __future__ import annotations

import math

import pytest

from swarm_consensus.msg import Decision

WET = {'robot_1': 0.9, 'robot_2': 0.4, 'robot_3': 0.9}


def test_every_robot_fuses_the_evidence_of_all(swarm, probe):
    for robot, probability in WET.items():
        probe.believe(robot, 'wet', 'weather', probability, labels=('dry', 'wet'))
    odds = math.prod(each / (1.0 - each) for each in WET.values())
    for decision in probe.wait_for_decision('weather').values():
        assert (decision.choice, decision.level) == ('wet', Decision.LEVEL_FUSED)
        assert list(decision.voters) == swarm.names
        assert decision.confidence == pytest.approx(odds / (1.0 + odds), abs=0.005)
    assert 'weather' not in [each.subject for each in probe.log('robot_1')]
