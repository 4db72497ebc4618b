"""Tests of agreed subjects that follow their sensors."""

from __future__ import annotations

import pytest
from swarm_testing.agreed_subjects import in_force, settled_epoch, start_agreed
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND

LIVE = {'revise': True, 'expires_after_ns': 2 * SECOND, 'evidence_age_max_ns': 2 * SECOND}


def watch(swarm: VirtualSwarm, seconds: float, *probabilities: float) -> None:
    for _ in range(round(seconds * 4)):
        for robot in swarm.robots:
            swarm.believe(robot, *probabilities)
        swarm.run(0.25)


@pytest.mark.parametrize('proposers', [1, 2])
def test_confirming_proposals_end_the_expiry_unless_liars_could_make_them(proposers: int) -> None:
    swarm = start_agreed(subject=LIVE)
    watch(swarm, 1.0, 0.9, 0.05, 0.05)
    for robot in swarm.robots[:proposers]:
        swarm.propose(robot, 'cat', 'animal')
    swarm.run(3.0)
    last = swarm.decisions('r4')[-1]
    assert (last.revision, last.expired) == (1, proposers == 1)


def test_scene_that_cannot_be_decided_runs_no_more_epochs_until_it_changes() -> None:
    swarm = start_agreed(subject={**LIVE, 'decide_at_deadline': False})
    watch(swarm, 2.5, 0.34, 0.33, 0.33)
    epoch = settled_epoch(swarm, 'r1', 'animal')
    watch(swarm, 2.0, 0.34, 0.33, 0.33)
    assert settled_epoch(swarm, 'r1', 'animal') == epoch > 0
    watch(swarm, 0.5, 0.05, 0.9, 0.05)
    assert in_force(swarm, 'r1', 'animal') == (1, 'dog')
