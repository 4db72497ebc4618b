"""`swarm check` and the node warn if models feed a subject without `correlation`."""

import pytest

from swarm_consensus.core.node.consensus_settings import robot_from
from swarm_consensus.core.node.independence_log import IndependenceLog
from swarm_consensus.core.settings.compose import compose
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.operations.file_findings import start_warnings

CLASSIFIER = 'inference: [{subject: sign/front, model: m.onnx}]'
WARNING = 'subjects.sign has no `correlation`'


def swarm_with(source, policy='', robots=5):
    subjects = f'subjects: {{sign: {{labels: [stop, go], evidence_age_max: 30, {policy}}}}}'
    return parse_swarm(f'swarm: s\nrobots: {robots}\n{subjects}\n{source}', 's.yaml', robots=())


def count_warnings(lines):
    return sum(WARNING in line for line in lines)


@pytest.mark.parametrize(
    ('source', 'expected'),
    [
        ("judges: [{subject: sign, question: Which, endpoint: 'http://127.0.0.1:8080/v1'}]", 1),
        ('consensus: {objects: true, objects_subject: sign}', 1),
        ('inference: [{task: detection, model: m.onnx}]', 0),
        ('', 0),
    ],
)
def test_only_a_subject_that_models_feed_has_the_warning(source, expected):
    assert count_warnings(start_warnings(swarm_with(source), 1)) == expected


@pytest.mark.parametrize(
    ('policy', 'robots', 'expected'),
    [
        ('', 5, 1),
        ('level: fused, gossip: averaging', 5, 1),
        ('', 1, 0),
        ('correlation: 0', 5, 0),
        ('correlation: 0.9', 5, 0),
        ('fusion: linear', 5, 0),
        ('level: fused, gossip: robust', 5, 0),
    ],
)
def test_check_and_node_warn_once_about_the_same_policies(policy, robots, expected):
    swarm = swarm_with(CLASSIFIER, policy, robots)
    assert count_warnings(start_warnings(swarm, 1)) == expected

    given = dict(compose(swarm)[0].parameters)
    config, _ = robot_from(with_defaults(given))
    logged = []
    log = IndependenceLog(config, lambda name: name in given, logged.append)
    for subject in ('sign/front', 'sign/front', 'other', ''):
        log.on_model(subject)
    assert count_warnings(logged) == expected
