"""Derives the files and processes of a Gazebo run from swarm.yaml, for `swarm sim` and launch."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
import os
from pathlib import Path
from typing import cast
from xml.etree.ElementTree import Element, SubElement

import yaml

from swarm_consensus.core.base.node_spec import NodeSpec
from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.base.typed_text import decode_text
from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.processes.child_process import ProcessCommand
from swarm_consensus.core.ros.processes.compose import PACKAGE
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_paths import package_share
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.simulation.embedded.arena import Arena
from swarm_consensus.simulation.embedded.site_arena import SiteArena
from swarm_consensus.simulation.gazebo import (
    arena_sdf,
    bridge_config,
    floor_plan,
    fuel,
    robot_model,
    sdf,
)
from swarm_consensus.simulation.gazebo.bodies import AGE_MAX_S
from swarm_consensus.simulation.gazebo.installation import Gazebo, has_display, network_environment
from swarm_consensus.simulation.manifest import GAZEBO_BRIDGE, GAZEBO_NODE
from swarm_consensus.simulation.node import settings
from swarm_consensus.simulation.node.parameters import SIMULATION_PARAMETERS, SimulationSettings
from swarm_consensus.simulation.node.search_site import with_search
from swarm_consensus.simulation.node.simulated import simulated

# The hyphen prevents a clash with the robots' file names.
WORLD_FILE, BRIDGE_FILE = 'the-world.sdf', 'bridge.yaml'
DROP_M = 0.02
_OPEN_RADIO: Mapping[str, Value] = {'radio_range': 1000.0, 'radio_wall': 0.0}


@value
class GazeboOptions:
    """
    Options of a Gazebo run.

    :param world: the user's SDF world, as a file or Fuel URL; if empty, the arena from the
        `simulation` section.
    :param model: the user's SDF robot; if empty, the arena's robot, or models/swarm_robot in a
        custom world.
    :param bridge: the user's bridge configuration; if empty, launch/gazebo_bridge.yaml.
    :param ros_gz: use ros_gz_bridge instead of gazebo_bridge.
    :param overview: add a camera that sees the whole arena.
    :param search: give the robots a site and second looks; see `with_search`.
    """

    world: str = ''
    model: str = ''
    bridge: str = ''
    gui: bool = False
    ros_gz: bool = False
    overview: bool = False
    search: bool = False


@value
class GazeboPlan:
    """
    The nodes and programs to start.

    :param nodes: gazebo_node, the bridge, and the robots' nodes.
    :param programs: processes that are not ROS nodes.
    :param notes: messages for the user, e.g. about settings that have no effect.
    """

    nodes: tuple[NodeSpec, ...]
    programs: tuple[ProcessCommand, ...]
    notes: tuple[str, ...]


def prepare(swarm: Swarm, gazebo: Gazebo, options: GazeboOptions, directory: Path) -> GazeboPlan:
    """
    Write the world, models and bridge configuration, and return the launch plan.

    :raises ValueError: a file or setting is invalid, or Gazebo cannot render here.
    """
    world_name, model_name, bridge_name = map(
        os.path.expanduser, (options.world, options.model, options.bridge)
    )
    options = replace(options, world=world_name, model=model_name, bridge=bridge_name)
    # The radio's defaults suit the arena; in a world of unknown size they would split the swarm.
    open_radio = options.world and not _OPEN_RADIO.keys() & swarm.simulation.keys()
    node, *robots = simulated(swarm, _OPEN_RADIO if open_radio else {}, twist=not options.bridge)
    values = {each.name: each.default for each in SIMULATION_PARAMETERS} | dict(node.parameters)
    SimulationSettings.from_values(values).check_no_crowd()
    settings.check_localization(SimulationSettings.from_values(values))
    namespaces = settings.namespaces_from(values)
    root, arena = _world(values, gazebo, options)
    if options.search:
        _, *robots = simulated(with_search(swarm, arena, directory), twist=not options.bridge)
    world = sdf.only(root, 'world')
    # A user's world keeps its own settings unless swarm.yaml overrides them.
    applied = swarm.simulation if options.world else values
    model = _model(SimulationSettings.from_values(values), applied, options)
    notes = list(_notes(swarm.simulation, world, options, isinstance(arena, SiteArena)))
    if 'real_time_factor' in applied:
        for physics in world.findall('physics') or [SubElement(world, 'physics', type='dart')]:
            sdf.put(physics, 'real_time_factor', applied['real_time_factor'])
    if options.overview:
        world.append(arena_sdf.overview_camera())
    # Robots that are part of the world survive a reset; spawned ones are deleted.
    for robot, (x_m, y_m, yaw) in arena.starts.items():
        file = directory / f'{robot}.sdf'
        sdf.write(robot_model.instance(model, robot, namespaces[robot], gazebo.version), file)
        include = SubElement(world, 'include')
        sdf.put(include, 'uri', file)
        sdf.put(include, 'pose', sdf.numbers(x_m, y_m, DROP_M, 0.0, 0.0, yaw))
    sdf.write(root, directory / WORLD_FILE)
    settings.write_arena(arena, directory / settings.ARENA_FILE)
    entries = _bridge_entries(list(namespaces.values()), dict(node.remappings), options)
    if isinstance(arena, SiteArena):
        entries += [bridge_config.motor_power(*each) for each in namespaces.items()]
    (directory / BRIDGE_FILE).write_text(yaml.safe_dump(entries), encoding='utf-8')

    network = network_environment(swarm.network)
    variables = ' '.join(f'{name}={content}' for name, content in network.items())
    notes.append(f'Gazebo {gazebo.version}; `gz` commands reach it with {variables}')
    renders = any(each.find('.//sensor') is not None for each in (model, world))
    return GazeboPlan(
        (*_nodes(node, gazebo, network, options, directory), *robots),
        tuple(_programs(gazebo, network, options, directory, renders)),
        tuple(notes),
    )


def _world(
    values: Mapping[str, Value], gazebo: Gazebo, options: GazeboOptions
) -> tuple[Element, Arena]:
    if not options.world:
        arena = settings.arena_from(values)
        return arena_sdf.world(arena, cast(float, values['clock_rate'])), arena
    if fuel.is_url(options.world):
        root = sdf.read(fuel.world_file(options.world, gazebo))
    else:
        root = sdf.read(gazebo.find_world(options.world))
    if SiteSettings.from_values(values).map:
        return root, settings.arena_from({**values, 'objects': 0})
    robots = cast('list[str]', values['robots'])
    return root, floor_plan.arena_of(sdf.only(root, 'world'), robots, settings.starts_from(values))


def _model(
    given: SimulationSettings, applied: Mapping[str, Value], options: GazeboOptions
) -> Element:
    if options.model:
        return sdf.read(Path(options.model))
    if given.navigator and given.scan_rate < 1.5 / AGE_MAX_S:
        raise ValueError(f'the navigator needs a scan_rate of at least {1.5 / AGE_MAX_S:g} Hz')
    if options.world:
        model = sdf.read(package_share(PACKAGE) / 'models' / 'swarm_robot' / 'model.sdf')
    else:
        model = arena_sdf.robot(given.image_width / given.image_height)
    robot_model.configure(model, applied)
    return model


def _notes(
    given: Mapping[str, Value], world: Element, options: GazeboOptions, site: bool
) -> Iterator[str]:
    unused = {'autostart': 'in Gazebo'}
    if options.world:
        uses_seed = site or given.get('localization') == 'amcl'
        unused |= dict.fromkeys(
            ('objects',) if uses_seed else ('seed', 'objects'), f'with the world {options.world}'
        )
    if options.world or site:
        unused['hidden'] = 'with a site or a world'
    if options.model:
        unused |= dict.fromkeys(robot_model.SETTINGS, f'with the model {options.model}')
    yield from (f'simulation.{key} has no effect {unused[key]}' for key in given if key in unused)
    if not any('sensors' in each.get('filename', '') for each in world.iter('plugin')):
        yield f'{options.world} does not load gz-sim-sensors-system, which cameras and lidars need'
    if not site and not floor_plan.is_complete(world):
        yield (
            f'{options.world} has meshes or included models, which start positions and '
            'simulation.radio_wall do not take into account'
        )


def _bridge_entries(
    namespaces: list[str], renamed: Mapping[str, str], options: GazeboOptions
) -> list[bridge_config.Entry]:
    path = Path(options.bridge or package_share(PACKAGE) / 'launch' / 'gazebo_bridge.yaml')
    try:
        entries = bridge_config.expand(decode_text(path.read_bytes(), path), namespaces, renamed)
    except OSError as error:
        raise ValueError(f'cannot read {path}: {error.strerror}') from None
    entry = bridge_config.from_gazebo
    clock = entry(bridge_config.RAW_CLOCK, 'rosgraph_msgs/msg/Clock', 'gz.msgs.Clock')
    needed = [clock | {'gz_topic_name': '/clock'}]
    for namespace in namespaces:
        topic = f'{namespace}/{robot_model.GROUND_TRUTH}'
        needed.append(entry(topic, 'nav_msgs/msg/Odometry', 'gz.msgs.Odometry'))
    if options.overview:
        needed.append(entry(arena_sdf.OVERVIEW_TOPIC, 'sensor_msgs/msg/Image', 'gz.msgs.Image'))
    present = {each.get('ros_topic_name') for each in entries}
    return entries + [each for each in needed if each['ros_topic_name'] not in present]


def _nodes(
    sim_node: NodeSpec,
    gazebo: Gazebo,
    network: dict[str, str],
    options: GazeboOptions,
    directory: Path,
) -> Iterator[NodeSpec]:
    """Yield the two nodes that replace sim_node."""
    base = replace(sim_node, essential=True)
    # gazebo_node reads the site from the arena file.
    site = {each.name for each in SiteSettings.parameters()}
    parameters = {key: each for key, each in base.parameters.items() if key not in site}
    parameters['directory'] = str(directory)
    yield replace(base, executable=GAZEBO_NODE, name=GAZEBO_NODE, parameters=parameters)
    if options.ros_gz:
        base = replace(base, package='ros_gz_bridge', executable='parameter_bridge')
    else:
        base = replace(base, executable=GAZEBO_BRIDGE)
        network = network | gazebo.bindings_environment
    yield replace(
        base,
        name='ros_gz_bridge' if options.ros_gz else GAZEBO_BRIDGE,
        parameters={'config_file': str(directory / BRIDGE_FILE)},
        remappings=(),
        environment={**base.environment, **network},
    )


def _programs(
    gazebo: Gazebo, network: dict[str, str], options: GazeboOptions, directory: Path, renders: bool
) -> Iterator[ProcessCommand]:
    """Yield separate server and GUI commands; a combined one outlives a killed parent."""
    if options.gui and not has_display():
        raise ValueError("there is no display for Gazebo's window: DISPLAY is not set")
    environment = gazebo.environment | network
    arguments = ['-s', '-r', str(directory / WORLD_FILE)]
    try:
        environment |= gazebo.egl_environment() if renders else {}
        arguments.insert(0, '--headless-rendering')
    except ValueError:
        # With a display, the server can render through GLX instead.
        if not has_display():
            raise
    server = ProcessCommand(
        'gazebo', '', gazebo.command(*arguments), environment, respawn=False, essential=True
    )
    yield server
    if options.gui:
        yield replace(server, label='gazebo_gui', arguments=gazebo.command('-g'))
