"""The text of a new swarm.yaml, and the commands that start its swarm."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from itertools import zip_longest
import json
from pathlib import Path
import re
import shlex

import yaml

from swarm_consensus.core.radio.keys.key_files import PUBLIC_FILE, key_file
from swarm_consensus.core.ros.processes.domains import domain_for
from swarm_consensus.core.settings.exposure import KEYS_FOLDER
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.features.fleet.site.shape import RobotShape
from swarm_consensus.operations.setup.model_settings import ModelSetting
from swarm_consensus.operations.setup.shell_environment import environment_files, source_command

OPERATOR = 'operator'
SUBJECT = 'thing'
DEFAULT_TOPIC = 'camera/image_raw'

_COMMENT_COLUMN = 36
_ROBOTS_SHOWN_MAX = 5
_COMMENTS = {
    'domain_id': 'ROS_DOMAIN_ID of your drivers and nodes',
    'middleware': 'RMW_IMPLEMENTATION of your drivers and nodes',
    'graph_interface': "leads to the robot's second computer",
    'speed': "m/s; Nav2's top speed",
    'docking': 'needs a charger and site.dock_distance; see docs/charging.md',
}


@dataclass(frozen=True, slots=True, kw_only=True)
class RobotValues:
    """
    The settings that were read from a running robot. `network`, `worker` and `topics` are sections.

    :param namespace: of its drivers; '' for none.
    :param map_files: the content of the files to write beside swarm.yaml, by name.
    """

    name: str
    namespace: str
    network: Mapping[str, object]
    worker: Mapping[str, object]
    topics: Mapping[str, str]
    velocity_message: str
    map_files: Mapping[str, bytes]


@dataclass(frozen=True, slots=True)
class NewSwarm:
    """
    What the user chose.

    :param robots: their number, or their names.
    :param hosts: the host of each robot, if known; `robots` then has their names.
    :param model: as swarm.yaml names it; '' for none.
    :param model_settings: further lines of its entry.
    :param weight_files: its external weights, relative to its directory.
    :param detect: the labels for the subject of a detector; () for no subject.
    :param select: the labels for the subject of a classifier; () for all.
    :param numbers: those of a subject that the model, or else the topic, measures.
    :param labels_file: replaces `labels` if there are many.
    :param map: the site's map as swarm.yaml names it; '' for none.
    :param shape: of the robots; needed with a map.
    :param points: points of its floor, for the first locations.
    :param robot: with `--from-robot`; `robots` then has the names.
    """

    name: str
    robots: int | tuple[str, ...]
    network: bool = False
    hosts: tuple[str, ...] = ()
    model: str = ''
    model_settings: tuple[ModelSetting, ...] = ()
    weight_files: tuple[str, ...] = ()
    detector: bool = False
    detect: tuple[str, ...] = ()
    select: tuple[str, ...] = ()
    numbers: tuple[str, ...] = ()
    tolerance: tuple[float, ...] = ()
    deviation: tuple[float, ...] = ()
    subject: str = SUBJECT
    labels: tuple[str, ...] = ()
    labels_file: str = ''
    topic: str = DEFAULT_TOPIC
    nav2: bool = False
    map: str = ''
    shape: RobotShape | None = None
    points: tuple[tuple[float, float], ...] = ()
    right_of_way: bool = False
    robot: RobotValues | None = None


def swarm_yaml(new: NewSwarm, operator_key: str = '') -> str:
    """
    Return the commented file.

    :param operator_key: public key in hex; '' leaves out the members.
    """
    sections = [
        ['# `swarm check` checks this file, and `swarm params` lists all settings.'],
        [_line(f'swarm: {_scalar(new.name)}', 'robots of one swarm work together'), *_robots(new)],
        _network(new) if new.network else [],
        _members(operator_key) if operator_key else [],
        _numbers(new) if new.numbers else _model(new),
        _nav2(new.robot) if new.nav2 else [],
        _site(new) if new.map else [],
        [_line('simulation: {controller: mppi}', "Nav2's default")] if new.right_of_way else [],
    ]
    return '\n\n'.join('\n'.join(lines) for lines in sections if lines) + '\n'


def _robots(new: NewSwarm) -> list[str]:
    robot = new.robot
    namespaces = {}
    if robot and robot.namespace not in ('', f'/{robot.name}'):
        namespaces[robot.name] = robot.namespace
    if new.hosts or namespaces:
        assert not isinstance(new.robots, int)
        lines = [_line('robots:', '`swarm doctor` probes these hosts') if new.hosts else 'robots:']
        for name, host in zip_longest(new.robots, new.hosts):
            entry = {'name': name, 'namespace': namespaces.get(name), 'host': host}
            fields = (f'{key}: {_scalar(text)}' for key, text in entry.items() if text is not None)
            lines.append(f'  - {{{", ".join(fields)}}}')
        return lines
    if isinstance(new.robots, int):
        line = _line(f'robots: {new.robots}', 'named robot_1 and so on; or a list of names')
    else:
        line = _line(f'robots: {_list(new.robots)}', 'each runs in the namespace of its name')
    hint = (
        '# With their hosts, `swarm doctor` can probe them: [{name: scout, host: scout.local}, ...]'
    )
    return [line, hint] if new.network else [line]


def _network(new: NewSwarm) -> list[str]:
    peers = _line('  #static_peers: [host1, host2]', 'name the hosts if multicast does not pass')
    if new.hosts:
        peers = _line(f'  static_peers: {_list(new.hosts)}', 'these are found without multicast')
    return [
        'network:',
        _line('  discovery: subnet', f'robots on the local network; they need {KEYS_FOLDER}/'),
        *_settings(new.robot.network if new.robot else {'domain_id': domain_for(new.name)}),
        peers,
    ]


def _members(operator_key: str) -> list[str]:
    return [
        _line('members:', 'the people who may use the swarm'),
        f"  {OPERATOR}: {{key: '{operator_key}', role: operator}}",
    ]


def _model(new: NewSwarm) -> list[str]:
    if not new.model:
        return [
            '# To decide with a classifier:',
            '#inference:',
            f'#  - {{subject: sign, model: sign.onnx, topic: {DEFAULT_TOPIC}}}',
            '#subjects:',
            '#  sign: {labels: [stop, go]}',
        ]
    inference = [
        'inference:',
        _line(f'  - model: {_scalar(new.model)}', 'relative to this file, or absolute'),
        _line(f'    topic: {_scalar(new.topic)}', 'images, in the namespace of each robot'),
    ]
    labels = _line(f'    labels: {_list(new.labels)}', "in the order of the model's outputs")
    if new.labels_file:
        labels = _line(f'    labels_file: {_scalar(new.labels_file)}', 'one label per line')
    own_labels = [labels] if new.labels else []
    settings = [_model_line(setting) for setting in new.model_settings]
    if new.detector:
        task = _line('    task: detection', 'publishes the objects on `detections`')
        return [*inference, task, *own_labels, *settings, *_presence(new)]
    answers = own_labels
    if new.select:
        settings += own_labels
        answers = [_line(f'    select: {_list(new.select)}', 'all remaining labels are `other`')]
    return [
        *inference,
        _line(f'    subject: {_scalar(new.subject)}', 'the question that the model answers'),
        *settings,
        'subjects:',
        f'  {_scalar(new.subject)}:',
        *answers,
    ]


def _numbers(new: NewSwarm) -> list[str]:
    source = [
        _line(f'  - subject: {_scalar(new.subject)}', 'what is measured'),
        _line(f'    topic: {_scalar(new.topic)}', 'in the namespace of each robot'),
    ]
    deviation = _line('    #deviation: 0.1', 'needed if the messages have no variance')
    if new.deviation:
        deviation = _line(f'    deviation: {list(new.deviation)}', '`swarm calibrate` fits it')
    if new.model:
        source += [
            _line(f'    model: {_scalar(new.model)}', 'relative to this file, or absolute'),
            _line('    task: regression', 'its outputs are the numbers'),
            *map(_model_line, new.model_settings),
        ]
    return [
        'inference:' if new.model else 'measurements:',
        *source,
        deviation,
        'subjects:',
        f'  {_scalar(new.subject)}:',
        f'    numbers: {_list(new.numbers)}',
        _line(f'    tolerance: {list(new.tolerance)}', 'the largest error of a DECIDED answer'),
    ]


def _presence(new: NewSwarm) -> list[str]:
    if not new.detect:
        return [
            '# To decide whether an object is present, name its label:',
            '#subjects:',
            '#  intruder: {detect: person}',
        ]
    return [
        'subjects:',
        f'  {_scalar(new.subject)}:',
        _line(f'    detect: {_list(new.detect)}', 'the answer is `present` or `absent`'),
        _line('    same_place: false', '`absent` needs all robots; with true, a majority'),
    ]


def _model_line(setting: ModelSetting) -> str:
    value = setting.value
    text = _scalar(value) if isinstance(value, str) else json.dumps(value)
    line = f'    {"#" if setting.is_offer else ""}{setting.key}: {text}'
    return _line(line, setting.comment) if setting.comment else line


def _nav2(robot: RobotValues | None) -> list[str]:
    worker = 'drive to tasks with navigate_to_pose'
    if robot is None:
        return [_line('worker: nav2', worker), '# Start Nav2 through the gate; see docs/nav2.md.']
    topics = [_line('topics:', "the robot's own names"), *_settings(robot.topics)]
    return [
        _line('worker:', worker),
        *_settings({'type': 'nav2', **robot.worker}),
        _line('velocity_gate:', 'blocks cmd_vel in a stop; see docs/stop.md'),
        _line(f'  message: {robot.velocity_message}', 'the type that the base subscribes to'),
        _line('  #deceleration: 1.0', 'm/s^2; measure it on a loaded robot'),
        _line('  #latency: 0.2', 's; delay of the localization and the base, plus 0.05'),
        *(topics if robot.topics else []),
    ]


def _settings(values: Mapping[str, object]) -> list[str]:
    """Return the lines of a section whose values are texts, tuples of texts, or numbers."""
    lines = []
    for key, value in values.items():
        if isinstance(value, tuple):
            lines += [f'  {key}:', *(f'    - {_scalar(text)}' for text in value)]
        else:
            line = f'  {key}: {_scalar(value) if isinstance(value, str) else value}'
            lines.append(_line(line, _COMMENTS[key]) if key in _COMMENTS else line)
    return lines


def _site(new: NewSwarm) -> list[str]:
    assert new.shape is not None
    size = _line(f'  robot_radius: {new.shape.text()}', 'm; or a `footprint`, as Nav2 has it')
    if new.shape.corners:
        size = f"  footprint: '{new.shape.text()}'"
    right_of_way = '  right_of_way: true' if new.right_of_way else '  #right_of_way: true'
    return [
        'site:',
        _line(f'  map: {_scalar(new.map)}', 'relative to this file, or absolute'),
        size,
        _line(right_of_way, 'robots take turns; `swarm sim` compares both ways if they jam'),
        _line('  locations:', 'examples; `swarm site` draws them with coordinates'),
        *(f'    location_{n}: [{x}, {y}]' for n, (x, y) in enumerate(new.points, 1)),
        '    #dock: {at: [1.0, 2.0], heading: 90 deg, charger: true}',
    ]


def _line(text: str, comment: str) -> str:
    return f'{text.ljust(_COMMENT_COLUMN - 2)}  # {comment}'


def _scalar(text: str) -> str:
    plain = re.fullmatch(r'[A-Za-z/][A-Za-z0-9_./-]*', text) and yaml.safe_load(text) == text
    # YAML would read U+0085 as a line break, and fold it into a space.
    return text if plain else json.dumps(text, ensure_ascii=False).replace('\x85', r'\x85')


def _list(texts: tuple[str, ...]) -> str:
    return f'[{", ".join(map(_scalar, texts))}]'


def next_steps(new: NewSwarm, swarm: Swarm) -> list[str]:
    """Return what the user does next, in the directory of the file. Commands are indented."""
    file = _word(swarm.file.name)
    names = [robot.name for robot in swarm.robots]
    saved_map = list(new.robot.map_files) if new.robot else []
    notes = []
    if len(names) == 2:
        notes.append('Two robots cannot commit anything while one is away; three can lose one.')
    if new.map:
        notes.append(f'Draw the site, then name your locations in the file:\n  swarm site {file}')
        if new.network and not saved_map:
            notes.append(f'Each robot also needs the map {new.map} and its image.')
    if new.nav2 and not new.robot:
        notes.append('Start Nav2 yourself, in the namespace of each robot.')
    own_nodes = [
        'In each shell that starts your drivers and nodes, keep them off the network first:',
        f'  {source_command(swarm.file)}',
    ]
    if not new.network:
        return [
            'Check the file, and start the robots:',
            f'  swarm check {file}',
            f'  swarm up {file}',
            'Watch them in another terminal:',
            f'  swarm top {file}',
            *own_nodes,
            *notes,
        ]
    hosts = dict(zip(names[:_ROBOTS_SHOWN_MAX], new.hosts or names, strict=False))
    directory = f'swarms/{new.name}'
    unpack = shlex.quote(f'mkdir -p {directory} && tar -xkf - -C {directory}')
    has_model = bool(new.model) and '://' not in new.model
    copied_model = new.model if has_model and not Path(new.model).is_absolute() else ''
    weights = [str(Path(new.model).parent / name) for name in new.weight_files]
    common = [swarm.file.name, copied_model, *(weights if copied_model else ()), new.labels_file]
    common += [path.name for path in environment_files(swarm)]
    common.append(f'{KEYS_FOLDER}/{PUBLIC_FILE}')
    files = ' '.join(_word(each) for each in common + saved_map if each)
    where = '' if new.hosts else ' (put its host name after ssh)'
    steps = [f'Copy the common files and its own key to each robot{where}:']
    steps += [
        f'  tar -chf - {files} {KEYS_FOLDER}/{key_file(robot)} | ssh {shlex.quote(host)} {unpack}'
        for robot, host in hosts.items()
    ]
    if len(names) > len(hosts):
        steps.append(f'Do the same for the other {len(names) - len(hosts)}.')
    if has_model and not copied_model:
        steps.append(f'Each robot also needs the model at {" and ".join([new.model, *weights])}.')
    if has_model:
        steps.append('If the model came with other files, such as config.json, copy these too.')
    if new.robot:
        return [*notes, *steps, *_launch_steps(new.robot.name, swarm, directory)]
    return [
        *steps,
        f'On {names[0]}, and on each other robot with its own name:',
        f'  cd ~/{directory}',
        f'  swarm check {file} --robot {names[0]}',
        f'  swarm up {file} --robots {names[0]}',
        'Or, instead of `swarm up`, start it at boot:',
        f'  swarm service install {file} --robots {names[0]}',
        *own_nodes,
        f'Keep {KEYS_FOLDER}/{key_file(OPERATOR)} on this computer, and watch the swarm from here:',
        f'  swarm top {file}',
        f'  swarm doctor {file}',
        'When the robots run, delete their keys here: a key lets its holder act as that robot.',
        *notes,
    ]


def _launch_steps(robot: str, swarm: Swarm, directory: str) -> list[str]:
    """Return how to start a robot that already navigates with its own Nav2."""
    file = _word(swarm.file.name)
    pose = ' initial_pose:=X,Y,YAW' if swarm.site else ''
    return [
        f'On {robot}, and on each other robot with its own name, end Nav2. Restart the drivers in',
        'this environment, which keeps them off the network:',
        f'  cd ~/{directory}',
        f'  {source_command(swarm.file)}',
        'Then start your Nav2 launch file and parameters together with the swarm:',
        f'  swarm check {file} --robot {robot}',
        f'  ros2 launch swarm_consensus nav2_robot.launch.py swarm_file:={file} robot:={robot} \\',
        f'    bringup:=NAV2_LAUNCH_FILE params_file:=NAV2_PARAMETERS{pose}',
        'If a second launch file starts the localization, add it as localization_bringup:=FILE.',
        f'Keep {file}, {KEYS_FOLDER}/{PUBLIC_FILE} and {KEYS_FOLDER}/{key_file(OPERATOR)} on your '
        'laptop, and watch the swarm from there:',
        f'  swarm top {file}',
        f'  swarm doctor {file}',
        'When the robots run, leave each key only with its owner: it gives their rights.',
    ]


def _word(path: str) -> str:
    """Quote a path for the shell, so that it is not read as an option either."""
    return shlex.quote(f'./{path}' if path.startswith('-') else path)
