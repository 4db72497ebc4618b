"""Measurements and estimates between the client, the topics and the runtime."""

from __future__ import annotations

import math

from builtin_interfaces.msg import Time
import pytest
from rclpy.serialization import serialize_message

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.client.api.measurements import measurement_message
from swarm_consensus.core.client.values import with_stamp
from swarm_consensus.core.decide.beliefs.belief_problems import own_belief_problem
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, BeliefUnreadable
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.decide.policy.settings import SubjectSettings
from swarm_consensus.core.decide.values.types import Level, Status, no_answer
from swarm_consensus.core.ros.convert import estimate_to_message
from swarm_consensus.core.ros.node.consensus_settings import policy_from
from swarm_consensus.core.ros.serialized import measurement_from_serialized
from swarm_consensus.msg import Measurement

TARGET = policy_from('target', SubjectSettings(numbers=('x', 'y'), tolerance=(0.5,)), 3)
SIGN = policy_from('sign', SubjectSettings(labels=('stop', 'go')), 3)
POLICIES = Policies((TARGET, SIGN))
ANSWER = replace(
    no_answer('target', Level.COMMITTED, Status.DECIDED, ''),
    revision=1,
    choice='x=1.50 ± 0.25, y=-2.00 ± 0.10',
    voters=('a', 'b'),
)


def parsed(message):
    return measurement_from_serialized(serialize_message(message), 9 * 10**9, POLICIES)


@pytest.mark.parametrize('padding', range(8))
def test_numbers_reach_the_runtime_in_the_order_of_the_subject(padding):
    subject = 'target/' + 'a' * padding
    message = measurement_message(
        subject, {'y': 2, 'x': 1}, {'x': 0.1, 'y': 0.2}, age_s=1.5, now_ns=9 * 10**9
    )
    assert parsed(message) == BeliefSeen(subject, TARGET.labels_hash, (1, 2, 0.1, 0.2), 15 * 10**8)


@pytest.mark.parametrize(
    ('policy', 'names', 'values', 'deviations', 'cause'),
    [
        (TARGET, ['x', 'z'], [1.0, 2.0], [1.0, 1.0], 'other numbers'),
        (TARGET, ['y', 'x'], [1.0, 2.0, 3.0], [1.0], 'the wrong length'),
        (TARGET, [], [], [], 'the wrong length'),
        (SIGN, [], [1.0], [1.0], 'other labels'),
    ],
)
def test_wrong_measurement_is_refused(policy, names, values, deviations, cause):
    message = Measurement(subject=policy.name, names=names, values=values, deviations=deviations)
    assert cause in own_belief_problem(parsed(message), policy).text


def test_truncated_measurement_is_unreadable():
    data = serialize_message(Measurement(names=['x'], values=[1.0], deviations=[1.0]))
    for length in range(len(data) - 4):
        assert measurement_from_serialized(data[:length], 0, POLICIES) == BeliefUnreadable()


@pytest.mark.parametrize(
    ('number', 'deviation', 'age_s', 'cause'),
    [
        (math.nan, 1.0, 0.0, 'x is nan'),
        (1.0, 0.0, 0.0, 'the deviation of x is 0'),
        (1.0, {'y': 1.0}, 0.0, 'the deviations are for'),
        (1.0, 1.0, -1.0, 'the age is -1'),
    ],
)
def test_client_rejects_invalid_arguments(number, deviation, age_s, cause):
    with pytest.raises(ValueError, match=cause):
        measurement_message('target', {'x': number}, deviation, age_s=age_s, now_ns=0)


def test_proposed_text_is_no_estimate():
    assert with_stamp(ANSWER).numbers['x'].low == 1.25
    assert list(estimate_to_message(ANSWER, TARGET.numbers, Time()).margins) == [0.25, 0.1]
    proposed = replace(ANSWER, voters=())
    assert not with_stamp(proposed).numbers
    message = estimate_to_message(proposed, TARGET.numbers, Time())
    assert message.status == Status.UNDECIDED and not message.values
