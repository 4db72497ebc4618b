"""Ballots that contradict each other, also beside liars, and stored ballots without the check."""

from dataclasses import replace

from ballot_cases import SIGNS, sees, settle
import pytest

from swarm_consensus.core.decide.values.rule_names import AGREED_RULES, ANY
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.agreed.protocol.ballots import Ballot
from swarm_consensus.features.agreed.runtime.outcomes import BALLOTS, OUTCOMES

# Their product is sure of 'fox'.
SPLIT = [sees(0.99, 1e-9, 0.01), sees(1e-9, 0.99, 0.01)] * 2

# Two ballots of release 0.6 with the `expected_revision` left open, and their outcome for its
# values -1 (no check) and -2 (check).
STORED_BALLOTS = (
    '9201974d93cb0000000000000000cbc034000000000000cbc010000000000000c2a0c400{}a0',
    '9201974d93cbc034000000000000cb0000000000000000cbc010000000000000c2a0c400{}a0',
)
STORED_OUTCOMES = {
    'ff': '92019c0101a090010101a3666f78c400cb3feffffffff59f7ca094a27231a27232a27233a27234',
    'fe': '92019c0103d93774686520726f626f74732064697361677265653a2072312c20723320736179202763617427'
    '3b2072322c207234207361792027646f672790000003a0c400cb0000000000000000a090',
}


@pytest.mark.parametrize('rule', [rule for rule in AGREED_RULES if rule != ANY])
def test_no_rule_decides_between_three_sure_robots(rule):
    ballots = [sees(0.98, 0.01, 0.01), sees(0.01, 0.98, 0.01), sees(0.01, 0.01, 0.98)]
    policy = replace(SIGNS, fusion=rule, confidence=0.3)
    outcome = settle(policy, [ballot.with_current_rules() for ballot in ballots])
    assert outcome.status is Status.UNDECIDED
    assert outcome.reason == "the robots disagree: r1 says 'cat'; r2 says 'dog'; r3 says 'fox'"


def test_correlation_switches_the_check_on():
    assert settle(replace(SIGNS, correlation=0.1), SPLIT).status is Status.UNDECIDED


@pytest.mark.parametrize(('lies', 'status'), [(False, Status.DECIDED), (True, Status.UNDECIDED)])
def test_one_proposal_overrules_the_evidence_only_if_no_robot_lies(lies, status):
    ballots = [Ballot(choice='fox'), *[sees(0.98, 0.01, 0.01).with_current_rules()] * 3]
    assert settle(SIGNS, ballots, lies=lies).status is status


@pytest.mark.parametrize('revision', STORED_OUTCOMES)
def test_stored_ballots_keep_their_bytes_and_their_outcome(revision):
    stored = [bytes.fromhex(each.format(revision)) for each in STORED_BALLOTS * 2]
    ballots = [BALLOTS.decode(data) for data in stored]
    assert [BALLOTS.encode(ballot) for ballot in ballots] == stored
    assert OUTCOMES.encode(settle(SIGNS, ballots)).hex() == STORED_OUTCOMES[revision]


def test_liar_cannot_switch_the_check_off_beside_a_proposal():
    honest = [Ballot(choice='cat'), sees(1e-9, 0.99, 0.01)]
    cast = [ballot.with_current_rules() for ballot in honest]
    outcome = settle(SIGNS, [*cast, sees(1e-12, 1e-12, 1.0), None])
    assert outcome.status is Status.UNDECIDED and 'disagree' in outcome.reason
