"""Ballots that contradict each other, also beside liars and robots of an older release."""

from dataclasses import replace
import os
import subprocess
import sys

from ballot_cases import SIGNS, sees, settle
import pytest
from swarm_testing.released import FIFTH_RELEASE, sources_of

from swarm_consensus.core.decisions.rule_names import AGREED_RULES
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.runtime_types.profile import Profile, decoded, encoded
from swarm_consensus.features.agreed.protocol.ballots import Ballot
from swarm_consensus.features.agreed.runtime.outcomes import BALLOTS, OUTCOMES

# Their product is sure of 'fox'.
SPLIT = [sees(0.99, 1e-9, 0.01), sees(1e-9, 0.99, 0.01)] * 2

OLD_ROBOT = """
import sys
from swarm_consensus.core.decisions.electorate import Electorate
from swarm_consensus.core.decisions.policy import Policies
from swarm_consensus.core.runtime_types.profile import decoded
from swarm_consensus.features.agreed.protocol.rules import judge
from swarm_consensus.features.agreed.runtime.judge import prevailing
from swarm_consensus.features.agreed.runtime.outcomes import BALLOTS, OUTCOMES

profile, *inputs = map(bytes.fromhex, sys.argv[1:])
own, of_peers = decoded(profile).policies
ballots = {f'r{number + 1}': BALLOTS.decode(data) for number, data in enumerate(inputs)}

def outcome(policy):
    return OUTCOMES.encode(judge(policy, list(ballots), (), 1, True, ballots, None, 1)).hex()

voters = Electorate(needed=3, same=1, others=((Policies((of_peers,)), 3),))
print(outcome(own), prevailing(own.name, own, voters, outcome, 'split'))
"""


@pytest.mark.parametrize('rule', AGREED_RULES)
def test_no_rule_decides_between_three_sure_robots(rule):
    ballots = [sees(0.98, 0.01, 0.01), sees(0.01, 0.98, 0.01), sees(0.01, 0.01, 0.98)]
    policy = replace(SIGNS, fusion=rule, confidence=0.3)
    outcome = settle(policy, [ballot.with_contradiction_check() for ballot in ballots])
    assert outcome.status is Status.UNDECIDED
    assert outcome.reason == "the robots disagree: r1 says 'cat'; r2 says 'dog'; r3 says 'fox'"


def test_correlation_switches_the_check_on():
    assert settle(replace(SIGNS, correlation=0.1), SPLIT).status is Status.UNDECIDED


@pytest.mark.parametrize(('lies', 'status'), [(False, Status.DECIDED), (True, Status.UNDECIDED)])
def test_one_proposal_overrules_the_evidence_only_if_no_robot_lies(lies, status):
    ballots = [Ballot(choice='fox'), *[sees(0.98, 0.01, 0.01).with_contradiction_check()] * 3]
    assert settle(SIGNS, ballots, lies=lies).status is status


def test_older_robot_computes_the_same_outcome_or_none(pytestconfig, tmp_path):
    """One liar marks its ballot; then the majority has a correlation."""
    ballots = [SPLIT[0].with_contradiction_check(), *SPLIT[1:]]
    profile = Profile(policies=(SIGNS, replace(SIGNS, correlation=0.9)))
    assert decoded(encoded(profile)) == profile
    arguments = [data.hex() for data in (encoded(profile), *map(BALLOTS.encode, ballots))]
    environment = os.environ | sources_of(FIFTH_RELEASE, pytestconfig.rootpath, tmp_path)
    printed = subprocess.check_output(
        [sys.executable, '-c', OLD_ROBOT, *arguments], env=environment, text=True
    )
    assert printed.split() == [OUTCOMES.encode(settle(SIGNS, ballots)).hex(), 'None']
