"""Builds a swarm's node specifications: each robot's consensus_node and its other nodes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
import shlex
from typing import cast

from swarm_consensus.core.base.graph.name import CONSENSUS_NODE
from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.manifest import executables
from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.core.ros.processes.hosted import GROUP_HOST
from swarm_consensus.core.settings.names.renaming import (
    qos_parameters,
    remappings,
    remappings_for_all_robots,
)
from swarm_consensus.core.settings.network_parameters import link_parameters
from swarm_consensus.core.settings.process_parameters import ProcessSettings
from swarm_consensus.core.settings.schema import (
    NamedSection,
    NodeList,
    RobotSection,
    Section,
    schemas,
    sections,
    sections_of,
)
from swarm_consensus.core.settings.swarm import Robot, Swarm, Values

PACKAGE = 'swarm_consensus'
MEMBERS = 'swarm members --robot'
TIMERS = frozenset({'tick', 'heartbeat_ticks', 'election_ticks'})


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
        nodes = list(_other_nodes(swarm, robot))
        hosted = {
            section.executable
            for section, _, _ in nodes
            if robot.processes.get('shared') and executables()[section.executable][1].hosted
        }
        parameters = clock | _consensus_parameters(swarm, robot)
        host = _node_spec(
            swarm, robot, CONSENSUS_NODE, CONSENSUS_NODE, parameters, hosts=bool(hosted)
        )
        specs.append(host)
        counts = Counter(section.executable for section, _, _ in nodes)
        for section, name, values in nodes:
            own: dict[str, Value] = {'robot': robot.name} if 'robot' in section.owned else {}
            spec = _node_spec(swarm, robot, section.executable, name, {**clock, **own, **values})
            if spec.executable in hosted:
                spec = replace(spec, host=host.label)
            elif counts[spec.executable] > 1 and executables()[spec.executable][1].group_module:
                spec = replace(spec, host=replace(spec, name=GROUP_HOST).label)
            specs.append(spec)
    return specs


def swarm_node(swarm: Swarm, executable: str, parameters: Values) -> NodeSpec:
    """Return a node that serves all robots and belongs to none."""
    namespaces = [robot.namespace for robot in (*swarm.robots, *swarm.guests)]
    return NodeSpec(
        robot='',
        package=PACKAGE,
        executable=executable,
        name=executable,
        namespace='/',
        parameters={**parameters, **qos_parameters(executable, '', swarm.topics)},
        remappings=remappings_for_all_robots(executable, namespaces, swarm.topics),
        environment=middleware.environment(swarm.network),
        files=middleware.files(swarm.network),
    )


def _other_nodes(swarm: Swarm, robot: Robot) -> Iterator[tuple[Section, str, Values]]:
    """Yield the section, name and parameters of each node besides consensus_node."""
    for nodes in sections_of(NodeList):
        for node in robot.sections[nodes.key]:
            yield nodes, node.name, {**node.parameters, **nodes.derived(swarm, node.parameters)}
    for section in (section for schema in schemas() for section in schema.sections):
        if isinstance(section, RobotSection):
            values = robot.sections[section.attribute or section.key]
            if values is not None and (defaults := section.defaults(swarm, robot)) is not None:
                yield section, section.executable, {**defaults, **values, **section.derived(swarm)}


def _node_spec(
    swarm: Swarm,
    robot: Robot,
    executable: str,
    name: str,
    parameters: dict[str, Value],
    *,
    hosts: bool = False,
) -> NodeSpec:
    if executable == CONSENSUS_NODE:
        # Only frames make it worthwhile to ignore the node's own endpoints, and hosted nodes
        # share its participant.
        hears_itself = (
            hosts
            or swarm.network.link != 'shared'
            or any(parameters.get(name) for each in schemas() for name in each.loopback)
        )
        robots = len(swarm.robots)
        shared_memory = False
    else:
        hears_itself = True
        robots = 0
        shared_memory = executables()[executable][1].shared_memory
    network = swarm.network if shared_memory else middleware.without_shared_memory(swarm.network)
    udp = middleware.without_shared_memory(replace(swarm.network, transport='default'))
    may_switch = network.transport in ('default', 'shared_memory') and udp.transport != 'default'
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
        udp_environment=middleware.environment(udp, robots) if may_switch else {},
        udp_files=middleware.files(udp, hears_itself, robots) if may_switch else {},
        hang_timeout_s=ProcessSettings.from_values(robot.processes).hang_timeout,
    )


def _consensus_parameters(swarm: Swarm, robot: Robot) -> dict[str, Value]:
    derived = {
        name: value for each in schemas() for name, value in each.consensus(swarm, robot).items()
    }
    owned = sections()['consensus'].owned
    parameters: dict[str, Value] = {
        'swarm': swarm.name,
        'robot': robot.name,
        'robots': [member.name for member in swarm.robots],
        **{name: value for name, value in derived.items() if name not in owned},
        **robot.consensus,
        **link_parameters(swarm.network),
    }
    if robot.consensus.get('failover', 'auto') == 'auto' and TIMERS & robot.consensus.keys():
        # The node cannot tell a timer that is set to its default from one that is not set.
        parameters['failover'] = 'fixed'
    parameters |= _member_parameters(swarm)
    parameters |= _storage_parameters(swarm)
    parameters |= {name: value for name, value in derived.items() if name in owned}
    parameters |= _named_section_parameters(swarm)
    return parameters


def _member_parameters(swarm: Swarm) -> dict[str, Value]:
    """Return the lists with one item for each robot, unless all items have their default."""
    parameters: dict[str, Value] = {}
    if any('weight' in member.consensus for member in swarm.robots):
        weights = [member.consensus.get('weight', 1.0) for member in swarm.robots]
        parameters['weights'] = cast('list[float]', weights)
    commands = [members_command(swarm, member) for member in swarm.robots]
    if commands != [f'{MEMBERS} {member.name}' for member in swarm.robots]:
        parameters['members_commands'] = commands
    return parameters


def _storage_parameters(swarm: Swarm) -> dict[str, Value]:
    """Return the settings of the storage and the keys that swarm.yaml gives."""
    parameters = {
        'storage_folder': swarm.storage_folder,
        'storage_on_damage': swarm.storage_on_damage,
        'keys_folder': swarm.keys_folder,
    }
    return {name: value for name, value in parameters.items() if value}


def _named_section_parameters(swarm: Swarm) -> dict[str, Value]:
    """Return the names and the values of the entries of sections such as `subjects`."""
    parameters: dict[str, Value] = {}
    for section in sections_of(NamedSection):
        if section.listed_in and (named := getattr(swarm, section.key)):
            parameters[section.listed_in] = list(named)
            for name, values in named.items():
                parameters |= {section.parameter_name(name, key): values[key] for key in values}
    return parameters


def members_command(swarm: Swarm, robot: Robot) -> str:
    """Return the `swarm members` command for a robot, with the environment that it needs."""
    environment = {
        name: value
        for name, value in middleware.environment(swarm.network).items()
        if name.startswith(('ROS_', 'RMW_'))
    }
    if middleware.of_graph(swarm.network).discovery == 'localhost':
        # This is the default of `swarm`; a profile may keep the nodes on loopback by other means.
        del environment['ROS_AUTOMATIC_DISCOVERY_RANGE']
    words = [f'{name}={shlex.quote(value)}' for name, value in environment.items()]
    words.append(f'{MEMBERS} {robot.name}')
    if robot.namespace != f'/{robot.name}':
        words.append(f'--namespace {robot.namespace}')
    return ' '.join(words)
