"""A robot that lies cannot choose the policy of an `agreed` subject."""

from dataclasses import replace

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm, policy

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.policy.tuning import PolicyTuning
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.features.agreed.protocol.ballots import Ballot, TunedBallot
from swarm_consensus.features.agreed.runtime.outcomes import BALLOTS, ballot_of
from swarm_consensus.features.agreed.runtime.tuning import epoch_ballots
from swarm_consensus.features.tuning.messages import TuningRequest, TuningResponse
from swarm_consensus.features.tuning.protocol import TuningAction
from swarm_consensus.simulation.probe import Probe

TUNING = PolicyTuning(0.9, 0.0, 'majority', 0.05, 1.0, 'decide', 2.0, 0.0, 'log_linear', 0)
PLAIN = Ballot(choice='cat')
HONEST = TunedBallot(PLAIN, TUNING)
LIE = TunedBallot(PLAIN, replace(TUNING, confidence=1.0))


def judged(*inputs):
    return epoch_ballots(dict(zip('abcd', inputs, strict=True)), honest=2)


def test_lone_tuned_ballot_is_invalid():
    assert judged(PLAIN, PLAIN, PLAIN, LIE) == judged(PLAIN, PLAIN, PLAIN, None)


@pytest.mark.parametrize(
    ('inputs', 'tuning'),
    [
        ((HONEST, HONEST, None, LIE), TUNING),
        ((PLAIN, PLAIN, HONEST, LIE), None),
        ((PLAIN, PLAIN, HONEST, HONEST), TUNING),
    ],
)
def test_most_common_tuning_judges(inputs, tuning):
    assert judged(*inputs).is_trusted and judged(*inputs).tuning == tuning


def test_tuning_of_a_single_robot_is_not_trusted():
    assert not judged(PLAIN, HONEST, None, LIE).is_trusted


def test_ballot_with_an_invalid_tuning_is_invalid():
    assert ballot_of(BALLOTS.encode(HONEST), 100) == HONEST
    assert ballot_of(BALLOTS.encode(TunedBallot(PLAIN, replace(TUNING, quorum='0'))), 100) is None


def test_only_robots_that_allow_it_take_the_policy_from_the_log():
    swarm = VirtualSwarm(
        4,
        policies=[policy(4, level=Level.AGREED)],
        own={'r1': {'tune_despite_liars': True}},
        agreed_lies=True,
        agreed_faults=1,
    )
    swarm.elect()

    def tune(robot):
        keys = b'{"animal": {"confidence": 0.1}}'
        key = swarm.request(robot, TuningRequest, TuningAction.TUNE, keys, '', SECOND)
        return swarm.wait_for(key, TuningResponse).reason

    assert 'tune_despite_liars' in tune('r2')
    assert not tune('r1')
    swarm.run(0.5)
    tuned = [r for r in swarm.robots if Probe(swarm.runtime(r)).policy('animal').confidence == 0.1]
    assert tuned == ['r1']
