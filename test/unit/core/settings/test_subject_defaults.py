"""The defaults of a subject suit its other keys, in swarm.yaml and as plain node parameters."""

import json

import pytest

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.ros.node.consensus_settings import robot_from
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.core.settings.swarm_file import parse_swarm

LABELS = {'labels': ['open', 'closed']}
NUMBERS = {'numbers': ['height'], 'tolerance': [0.1]}
JUDGE = {'subject': 'door/east', 'question': 'Open?', 'endpoint': 'http://127.0.0.1:1/v1'}
CLASSIFIER = {'subject': 'door', 'model': 'door.onnx'}
GAUGE = {'subject': 'door', 'topic': 'range', 'fields': 'range', 'deviation': 0.1}


def policy_of_parameters(keys, **more):
    given = {'swarm': 's', 'robot': 'a', 'robots': ['a', 'b', 'c'], 'subjects': ['door'], **more}
    given |= {f'subject.door.{key}': value for key, value in keys.items()}
    return robot_from(with_defaults(given))[0].policies[0]


def policy_of_file(keys, **sections):
    """Return the policy of a swarm.yaml, which must be the same on all robots."""
    content = {'swarm': 's', 'robots': 3, 'subjects': {'door': keys}} | sections
    specs = compose(parse_swarm(json.dumps(content), 'swarm.yaml', robots=()))
    nodes = [spec.parameters for spec in specs if spec.executable == 'consensus_node']
    (policy,) = {robot_from(with_defaults(values))[0].policies[0] for values in nodes}
    return policy


def timing(policy):
    return policy.revise, policy.evidence_age_max_ns / SECOND, policy.expires_after_ns / SECOND


@pytest.mark.parametrize('policy_of', [policy_of_file, policy_of_parameters])
@pytest.mark.parametrize(
    ('keys', 'expected'),
    [
        (LABELS, (True, 3, 5)),
        (NUMBERS, (True, 3, 5)),
        (LABELS | {'level': 'agreed'}, (True, 3, 5)),
        (LABELS | {'revise': 'never'}, (False, 3, 0)),
        (LABELS | {'revise': 'never', 'level': 'fused'}, (False, 3, 5)),
        (LABELS | {'evidence_age_max': 30.0}, (True, 30, 32)),
        (LABELS | {'evidence_age_max': 86_400.0}, (True, 86_400, 86_400)),
        (LABELS | {'evidence_age_max': 0.0}, (True, 0, 0)),
        (LABELS | {'expires_after': 0.0}, (True, 3, 0)),
        (LABELS | {'expires_after': 1.0}, (True, 1, 1)),
        (LABELS | {'level': 'fused', 'gossip': 'averaging'}, (True, 3, 6)),
        ({'level': 'committed'}, (False, 3, 0)),
    ],
)
def test_times_follow_the_given_keys(policy_of, keys, expected):
    assert timing(policy_of(keys)) == expected


@pytest.mark.parametrize(
    ('keys', 'sections', 'expected'),
    [
        (LABELS, {'judges': [JUDGE]}, (True, 30, 32)),
        (LABELS, {'judges': [JUDGE | {'period': 0.5}]}, (True, 3, 5)),
        (LABELS | {'evidence_age_max': 15}, {'judges': [JUDGE]}, (True, 15, 17)),
        (LABELS | {'expires_after': 20}, {'judges': [JUDGE]}, (True, 20, 20)),
        (LABELS, {'inference': [CLASSIFIER | {'rate_max': 0.25}]}, (True, 12, 14)),
        (LABELS, {'inference': [CLASSIFIER | {'rate_max': 0}]}, (True, 3, 5)),
        (NUMBERS, {'measurements': [GAUGE | {'rate_max': 0.1}]}, (True, 30, 32)),
        ({'detect': 'person'}, {'inference': [{'model': 'y.onnx', 'rate_max': 0.5}]}, (True, 6, 8)),
        (LABELS, {'robots': ['a', {'name': 'b', 'judges': [JUDGE]}]}, (True, 30, 32)),
    ],
)
def test_evidence_lasts_for_three_periods_of_the_slowest_node(keys, sections, expected):
    assert timing(policy_of_file(keys, **sections)) == expected


def test_labels_of_objects_are_final_unless_they_are_to_expire():
    objects = {'objects': True, 'objects_subject': 'door'}
    only_one = ['a', {'name': 'b', 'consensus': objects}]
    assert timing(policy_of_parameters(LABELS, **objects)) == (False, 3, 0)
    assert timing(policy_of_file(LABELS, robots=only_one)) == (False, 3, 0)
    assert timing(policy_of_file(LABELS | {'expires_after': 9}, robots=only_one)) == (True, 3, 9)


def test_numbers_withstand_a_liar_at_the_level_that_tolerates_one():
    assert policy_of_file(NUMBERS).fusion == 'log_linear'
    assert policy_of_file(NUMBERS | {'level': 'agreed'}).fusion == 'median'
