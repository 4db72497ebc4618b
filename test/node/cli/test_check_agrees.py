"""`swarm check` accepts a file exactly if the real nodes start with it."""

from __future__ import annotations

import math
from pathlib import Path
from random import Random
from typing import Any

import numpy as np
import pytest
import rclpy
from rclpy.exceptions import NameValidationException
from rclpy.expand_topic_name import expand_topic_name
from rclpy.signals import SignalHandlerOptions
from rclpy.validate_full_topic_name import validate_full_topic_name
from swarm_testing.onnx_models import answering_model, linear_model
from swarm_testing.seeds import seeds
import yaml

from swarm_consensus.cli.main import main
from swarm_consensus.core.base.graph.topic_names import resolve_topic, validate_topic
from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.base.parameter import Parameter
from swarm_consensus.core.ros.executor import init_ros_for_node
from swarm_consensus.core.ros.managed import SUCCESS
from swarm_consensus.core.ros.node.consensus_node import ConsensusNode
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.parameter_file import prepare
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.schema import sections
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.agents.node import AgentNode
from swarm_consensus.features.fleet.tasks.worker.nav_worker import NavWorker
from swarm_consensus.features.stop.node.velocity_gate import VelocityGateNode
from swarm_consensus.inference.node.inference_node import InferenceNode

NODES = {
    'consensus_node': ConsensusNode,
    'inference_node': InferenceNode,
    'agent_node': AgentNode,
    'nav_worker': NavWorker,
    'velocity_gate': VelocityGateNode,
}
TOPICS = ['camera', '~/camera', '/robot_1/decision', 'a b', '2d']
# Sample values for strings and lists. Other values are drawn from the parameter's declaration.
SAMPLES: dict[str, list[Any]] = {
    **dict.fromkeys(('topic', 'play', 'radio', 'memory_camera', 'tracks_pose'), TOPICS),
    **dict.fromkeys(('places_topic', 'places_camera_info'), TOPICS),
    **dict.fromkeys(('private_area', 'crop', 'mean', 'prior'), [[0, 0, 1, 1], [1, 2], [1]]),
    'tracks_camera_info': [['camera_info'], ['a b'], ['']],
    'objects_subject': ['sign', 'sing'],
    'tasks_scoring': ['path_length', 'no_module:score'],
    'missions': [['no_module:run']],
    'activities': [[f'go=action:{name}:swarm_consensus/action/RunMission'] for name in TOPICS],
    'fusion': ['median', 'no_module:rule'],
    'places_heights': [['crate=0.4'], ['crate=0', '4'], []],
    'classes': [['crate'], ['barrel']],
    'exchange': ['signs', 'a b'],
    'key_variable': ['VARIABLE_THAT_IS_NOT_SET'],
    'request': ['{"seed": 1}', '[]'],
    'examples': ['classifier.onnx'],
    'works': [
        ['say=topic:say:std_msgs/msg/String {data: $task}'],
        ['say=topic:say:std_msgs/msg/String {text: $task}'],
        ['say=topic:say:std_msgs/msg/Text'],
        ['say=topic:2d:std_msgs/msg/String'],
    ],
}


def draw_value(random: Random, parameter: Parameter) -> Any:
    default = parameter.default
    if parameter.name in SAMPLES:
        return random.choice(SAMPLES[parameter.name])
    if parameter.choices and isinstance(default, str):
        return random.choice(parameter.choices)
    if isinstance(default, bool):
        return not default
    if isinstance(default, (int, float)):
        low, high = parameter.minimum, parameter.maximum
        near = (low, high, default / 10, default * 10, default + 1, default + 2)
        return type(default)(random.choice([x for x in near if low <= x <= high and x < math.inf]))
    return default


def draw_file(random: Random) -> dict[str, Any]:
    """Return a valid swarm.yaml in which a few settings of one section are changed."""
    classifier = {'subject': 'sign', 'model': 'classifier.onnx', 'input': 'tensor'}
    detector = {'task': 'detection', 'model': 'detector.onnx', 'places': 'ground'}
    # The node is only configured, so it sends no request.
    judge = {'subject': 'sign', 'question': 'What?', 'endpoint': 'http://127.0.0.1:1/v1'}
    sign = {'labels': ['stop', 'go'], 'deadline': 600, 'evidence_age_max': 0}
    consensus = {'memory': True, 'objects': random.random() < 0.5}
    worker, gate, empty = {'type': 'nav2'}, {'enabled': True}, {}
    section, settings, more = random.choice(
        [
            *[(sections()['consensus'], consensus, {})] * 4,
            (sections()['subjects'], sign, {}),
            (sections()['streams'], empty, {'streams': {'orders': empty}}),
            (sections()['memories'], empty, {'memories': {'note': empty}}),
            (sections()['inference'], classifier, {'inference': [classifier]}),
            (sections()['inference'], detector, {'inference': [detector]}),
            (sections()['judges'], judge, {'judges': [judge]}),
            (sections()['worker'], worker, {'worker': worker}),
            (sections()['velocity_gate'], gate, {'velocity_gate': gate}),
        ]
    )
    free = [each for each in section.writable() if each.name not in settings]
    weights = [5 if each.name in SAMPLES else 1 for each in free]
    for parameter in random.choices(free, weights, k=random.randint(1, 4)):
        settings[parameter.name] = draw_value(random, parameter)
    common = {'swarm': 'team', 'robots': 3, 'storage': {'folder': 'storage'}}
    return common | {'consensus': consensus, 'subjects': {'sign': sign}} | more


def refusal(spec: NodeSpec, directory: Path) -> str:
    """Return why the real node refuses its parameters; '' if it accepts them."""
    arguments = list(prepare(spec, directory).ros_arguments('fatal'))
    init_ros_for_node(args=arguments, signal_handler_options=SignalHandlerOptions.NO)
    try:
        node = NODES[spec.executable]()
        try:
            # The protocols check their settings when consensus_node is activated.
            if node.trigger_configure() == SUCCESS and isinstance(node, ConsensusNode):
                node.trigger_activate()
            return node.failure
        finally:
            node.end()
            node.destroy_node()
    finally:
        rclpy.shutdown()


@seeds(40)
def test_check_and_the_nodes_agree_on_random_settings(seed: int, tmp_path: Path, capsys) -> None:
    directory = tmp_path / str(seed)
    directory.mkdir()
    linear_model(directory / 'classifier.onnx', [1, 2], np.eye(2, dtype=np.float32))
    answering_model(
        directory / 'detector.onnx',
        [1, 3, 32, 32],
        {'output0': np.array([[(1, 1, 9, 9, 0.9, 0)]], np.float32)},
        {'names': "{0: 'crate'}", 'end2end': 'True'},
    )
    file, random = directory / 'swarm.yaml', Random(seed)
    while True:
        file.write_text(yaml.safe_dump(draw_file(random)))
        try:
            specs = compose(load_swarm(file), 'robot_1')
            break
        except SwarmFileError:
            continue  # `swarm up` and the launch files start no node with this file either.
    refusals = [reason for spec in specs if (reason := refusal(spec, directory))]
    # The robots may have a module that this machine lacks, so that is a warning.
    local = [reason for reason in refusals if "has no module 'no_module'" in reason]
    capsys.readouterr()
    code = main(['check', str(file)])
    assert code == (0 if refusals == local else 2), (refusals, file.read_text())
    warnings = capsys.readouterr().err
    assert code or all(reason in warnings for reason in local)


def test_check_rejects_invalid_raft_settings(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / 'swarm.yaml'
    file.write_text('swarm: team\nrobots: 3\nconsensus: {voters_max: 2}\n')
    assert main(['check', str(file)]) == 2
    assert 'voters_max (2) must be odd' in capsys.readouterr().err


def test_topic_names_are_validated_and_resolved_as_ros_does() -> None:
    node = NodeSpec('a', 'swarm_consensus', 'consensus_node', 'node', '/fleet/a', {})
    pieces = ('a', 'B_', '_', '2', '/', '/', '~', '~/', ' ', '-', 'é', '{node}', '{ns}', '{x}')
    random = Random(0)
    for _ in range(3000):
        topic = ''.join(random.choices(pieces, k=random.randint(1, 4)))
        try:
            full = expand_topic_name(topic, node.name, node.namespace)
            validate_full_topic_name(full)
        except (NameValidationException, ValueError):
            with pytest.raises(ValueError, match='Invalid topic'):
                validate_topic('topic', topic)
        else:
            validate_topic('topic', topic)
            assert resolve_topic(node, topic) == full
