"""Builds a swarm's node specifications: each robot's consensus_node and inference nodes."""

from __future__ import annotations

import shlex
from typing import cast

from swarm_consensus.core.decisions.settings import serving, subject_parameter_name
from swarm_consensus.core.graph.name import CONSENSUS_NODE
from swarm_consensus.core.graph.renaming import qos_parameters, remappings, remappings_of_all
from swarm_consensus.core.processes import middleware
from swarm_consensus.core.processes.node_spec import NodeSpec
from swarm_consensus.core.settings.parameter import Value
from swarm_consensus.core.settings.swarm import Inference, Robot, Swarm
from swarm_consensus.features.agents.manifest import AGENT_NODE
from swarm_consensus.features.event_log.settings import stream_parameter_name
from swarm_consensus.features.recall.settings import memory_parameter_name
from swarm_consensus.features.stop.manifest import VELOCITY_GATE
from swarm_consensus.features.tasks.manifest import NAV_WORKER
from swarm_consensus.inference.image_topics import camera_info_topic
from swarm_consensus.inference.manifest import INFERENCE_NODE
from swarm_consensus.views.manifest import VIEW_NODE

PACKAGE = 'swarm_consensus'
MEMBERS = 'swarm members --robot'


def compose(
    swarm: Swarm, only_robot: str | None = None, *, use_sim_time: bool = False
) -> list[NodeSpec]:
    """
    Return the nodes of a swarm and its guests, grouped by robot, consensus node first.

    :param only_robot: return only this robot's nodes; they are still configured with all robots.
    :param use_sim_time: make the nodes take their time from `/clock`.
    :raises KeyError: the swarm has no robot of that name.
    """
    everybody = (*swarm.robots, *swarm.guests)
    robots = everybody if only_robot is None else (swarm.robot(only_robot),)
    clock: dict[str, Value] = {'use_sim_time': True} if use_sim_time else {}
    specs = []
    for robot in robots:
        parameters = clock | _consensus(swarm, robot)
        specs.append(_node(swarm, robot, CONSENSUS_NODE, CONSENSUS_NODE, parameters))
        for inference in robot.inference:
            parameters = clock | _inference(swarm, robot, inference)
            specs.append(_node(swarm, robot, INFERENCE_NODE, inference.name, parameters))
        for judge in robot.judges:
            parameters = clock | _judge(swarm, robot, judge)
            agent = _node(swarm, robot, AGENT_NODE, judge.name, parameters)
            specs.append(agent)
        if robot.gate is not None:
            parameters = clock | dict(robot.gate)
            specs.append(_node(swarm, robot, VELOCITY_GATE, VELOCITY_GATE, parameters))
        if robot.worker is not None:
            parameters = clock | {'robot': robot.name} | dict(robot.worker)
            worker = _node(swarm, robot, NAV_WORKER, NAV_WORKER, parameters)
            specs.append(worker)
    return specs


def compose_view(swarm: Swarm, *, use_sim_time: bool = False) -> NodeSpec:
    """Return the visualization node; one is enough for the whole swarm."""
    parameters: dict[str, Value] = {'use_sim_time': True} if use_sim_time else {}
    return NodeSpec(
        robot='',
        package=PACKAGE,
        executable=VIEW_NODE,
        name=VIEW_NODE,
        namespace='/',
        parameters=parameters | {'swarm': swarm.name} | qos_parameters(VIEW_NODE, '', swarm.topics),
        remappings=remappings_of_all(VIEW_NODE, _namespaces(swarm), swarm.topics),
        environment=middleware.environment(swarm.network),
        files=middleware.files(swarm.network),
    )


def _namespaces(swarm: Swarm) -> list[str]:
    return [robot.namespace for robot in (*swarm.robots, *swarm.guests)]


def _node(
    swarm: Swarm, robot: Robot, executable: str, name: str, parameters: dict[str, Value]
) -> NodeSpec:
    # A mission may call an action on the same node that runs it.
    hears_itself = executable != CONSENSUS_NODE or bool(parameters.get('missions'))
    robots = len(swarm.robots) if executable == CONSENSUS_NODE else 0
    network = swarm.network
    if executable not in (INFERENCE_NODE, AGENT_NODE):
        network = middleware.without_shared_memory(network)
    return NodeSpec(
        robot=robot.name,
        package=PACKAGE,
        executable=executable,
        name=name,
        namespace=robot.namespace,
        parameters=parameters | qos_parameters(executable, robot.namespace, swarm.topics),
        remappings=remappings(executable, swarm.topics),
        environment=middleware.environment(network, robots),
        files=middleware.files(network, hears_itself, robots),
    )


def _consensus(swarm: Swarm, robot: Robot) -> dict[str, Value]:
    parameters: dict[str, Value] = {
        'swarm': swarm.name,
        'robot': robot.name,
        'robots': [member.name for member in swarm.robots],
        **_tracks(robot),
        **robot.consensus,
    }
    if any('weight' in member.consensus for member in swarm.robots):
        weights = [member.consensus.get('weight', 1.0) for member in swarm.robots]
        parameters['weights'] = cast('list[float]', weights)
    commands = [members_command(swarm, member) for member in swarm.robots]
    if commands != [f'{MEMBERS} {member.name}' for member in swarm.robots]:
        parameters['members_commands'] = commands
    if swarm.storage_folder:
        parameters['storage_folder'] = swarm.storage_folder
    if swarm.storage_on_damage:
        parameters['storage_on_damage'] = swarm.storage_on_damage
    if swarm.keys_folder:
        parameters['keys_folder'] = swarm.keys_folder
    parameters |= _models(robot)
    for key, named, name_of in (
        ('subjects', swarm.subjects, subject_parameter_name),
        ('streams', swarm.streams, stream_parameter_name),
        ('memory_kinds', swarm.memories, memory_parameter_name),
    ):
        if named:
            parameters[key] = list(named)
        for name, settings in named.items():
            parameters |= {name_of(name, each): value for each, value in settings.items()}
    return parameters


def _tracks(robot: Robot) -> dict[str, Value]:
    """Return the parameters that enable tracking if the robot's detectors provide positions."""
    placing = [
        inference.parameters
        for inference in robot.inference
        if inference.parameters.get('places', 'none') != 'none'
    ]
    if not placing:
        return {}
    topics = dict.fromkeys(camera_info_topic(parameters) for parameters in placing)
    return {'tracks': True, 'tracks_camera_info': list(topics)}


def members_command(swarm: Swarm, robot: Robot) -> str:
    """Return the `swarm members` command for a robot, with the environment that it needs."""
    environment = {
        name: value
        for name, value in middleware.environment(swarm.network).items()
        if name.startswith(('ROS_', 'RMW_'))
    }
    if swarm.network.discovery == 'localhost':
        # This is the default of `swarm`; a profile may keep the nodes on loopback by other means.
        del environment['ROS_AUTOMATIC_DISCOVERY_RANGE']
    words = [f'{name}={shlex.quote(value)}' for name, value in environment.items()]
    words.append(f'{MEMBERS} {robot.name}')
    if robot.namespace != f'/{robot.name}':
        words.append(f'--namespace {robot.namespace}')
    return ' '.join(words)


def _models(robot: Robot) -> dict[str, Value]:
    """Return the parameters for a robot's shared models, listing each model once."""
    shared: dict[str, str] = {}
    trials: list[str] = []
    for inference in robot.inference:
        name = str(inference.parameters.get('exchange', ''))
        if name:
            shared.setdefault(name, str(inference.parameters['model']))
            trials.append(f'{name}/{inference.name}')
    if not shared:
        return {}
    return {'models': list(shared), 'model_files': list(shared.values()), 'model_trials': trials}


def _inference(swarm: Swarm, robot: Robot, inference: Inference) -> dict[str, Value]:
    parameters: dict[str, Value] = {'robot': robot.name}
    if inference.parameters.get('task') == 'detection':
        return parameters | dict(inference.parameters)
    return parameters | dict(inference.parameters) | _labels(swarm, inference)


def _judge(swarm: Swarm, robot: Robot, judge: Inference) -> dict[str, Value]:
    return {'robot': robot.name} | dict(judge.parameters) | _labels(swarm, judge)


def _labels(swarm: Swarm, node: Inference) -> dict[str, Value]:
    """Return the labels of a node's subject, which the file defines once, under the subject."""
    served = serving(swarm.subjects, str(node.parameters['subject']))
    return {'labels': swarm.subjects[served]['labels']}
