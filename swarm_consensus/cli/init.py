"""Write a new swarm.yaml, with keys if the robots are on a network."""

from __future__ import annotations

import argparse
from contextlib import ExitStack
from dataclasses import replace
import math
import os
from pathlib import Path
import secrets
import shlex
import shutil
import sys

from swarm_consensus.cli._support.init_questions import ask, ask_setting, confirm
from swarm_consensus.cli._support.models import try_models
from swarm_consensus.cli._support.validation import require_valid
from swarm_consensus.core.base.graph.name_rules import NameKind, name_problem
from swarm_consensus.core.base.owners import chown_to_directory_owner
from swarm_consensus.core.base.typed_text import normalize_text
from swarm_consensus.core.client.cli.arguments import file_name, metres, seconds
from swarm_consensus.core.decide.policy.tolerance import tolerable_faults
from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.key_files import write_keys, write_own_key
from swarm_consensus.core.radio.keys.signing import SEED_BYTES, Signer
from swarm_consensus.core.radio.wire.errors import KeysError
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.ros.processes.domains import DOMAIN_ID_MAX
from swarm_consensus.core.settings.exposure import KEYS_FOLDER
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import load_swarm, parse_swarm
from swarm_consensus.core.settings.swarm_paths import missing, resolve
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.site.shape import RobotShape, footprint_from, shape_from
from swarm_consensus.inference.errors import MissingSettingError, ModelError
from swarm_consensus.inference.label_files import file_among, label_file_text, read_label_file
from swarm_consensus.inference.labels import NOT_A_LABEL, distinct
from swarm_consensus.inference.spec import AUTO, DetectorKind, OutputKind
from swarm_consensus.operations.setup.from_robot.snapshot import RobotUnreadableError
from swarm_consensus.operations.setup.from_robot.survey import with_robot
from swarm_consensus.operations.setup.model_settings import (
    DESCRIPTIONS,
    examine_model,
    is_detector,
    stated_setting,
)
from swarm_consensus.operations.setup.new_swarm import (
    DEFAULT_TOPIC,
    OPERATOR,
    SUBJECT,
    NewSwarm,
    next_steps,
    swarm_yaml,
)
from swarm_consensus.operations.setup.shell_environment import write_environment

GROUP = 'set up'

_ROBOTS = '3'
_TIMEOUT_S = 15.0
_LABELS_INLINE_MAX = 20
_LABELS_FILE = 'swarm_labels.txt'
_LABELS_HINT = 'give the labels of the model with --labels, as a list or a file'
# The settings without which a model that does not show them is refused.
_STATED_OPTIONS = ('detector', 'activation', 'output_kind', 'normalisation')
_MODEL_OPTIONS = (*_STATED_OPTIONS, 'detect', 'select', 'subject', 'labels', 'topic')
_NUMBER_OPTIONS = ('numbers', 'tolerance', 'deviation')
_SITE_OPTIONS = ('map', 'radius', 'footprint')
_ROBOT_OPTIONS = ('namespace', 'timeout')
_OPTIONS = (
    *('name', 'robots', 'network', 'hosts', 'model', 'nav2', 'from_robot'),
    *(_SITE_OPTIONS + _MODEL_OPTIONS + _NUMBER_OPTIONS + _ROBOT_OPTIONS),
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.epilog = 'On a terminal and without options, the command asks for these.'
    parser.add_argument(
        'path',
        nargs='?',
        type=file_name,
        default='.',
        help='directory for swarm.yaml, or a file name that ends in .yaml (default: .)',
    )
    parser.add_argument(
        '--env',
        action='store_true',
        help='for a swarm.yaml that exists: only write env.sh, which keeps your own nodes on the '
        'robot',
    )
    parser.add_argument('--name', help='name of the swarm (default: that of the directory)')
    parser.add_argument(
        '--robots',
        help=f'number of robots, or comma-separated names (default: {_ROBOTS}; with --from-robot, '
        'one for each host, or 1)',
    )
    parser.add_argument(
        '--network',
        action='store_true',
        help='each robot has its own computer: make keys, which close the swarm to other hosts',
    )
    parser.add_argument(
        '--hosts',
        help='comma-separated host of each robot, for networks without multicast; '
        'implies --network',
    )
    parser.add_argument('--model', type=file_name, metavar='FILE', help='ONNX model for images')
    parser.add_argument(
        '--detector',
        nargs='?',
        const=AUTO,
        choices=[kind.value for kind in DetectorKind],
        metavar='LAYOUT',
        help='the model is an object detector, with a layout of docs/detectors.md such as yolox '
        '(default: found from the model)',
    )
    parser.add_argument(
        '--activation',
        choices=('sigmoid', 'softmax'),
        help="what turns a detector's logits into scores, if the model does not show it",
    )
    parser.add_argument(
        '--output-kind',
        choices=[kind.value for kind in OutputKind],
        help="the meaning of a classifier's outputs, if the model does not show it",
    )
    question = parser.add_mutually_exclusive_group()
    question.add_argument(
        '--detect', help='comma-separated labels of a detector: decide whether one is present'
    )
    question.add_argument(
        '--select', help='comma-separated labels of a classifier: decide among these and `other`'
    )
    question.add_argument(
        '--numbers',
        help='comma-separated names of numbers to agree on: those of a standard sensor on --topic, '
        'or the outputs of --model',
    )
    parser.add_argument(
        '--tolerance', help='with --numbers: the largest error of an answer; one, or one for each'
    )
    parser.add_argument(
        '--deviation',
        help='with --numbers: the standard deviation of a model, or of a sensor that states none',
    )
    parser.add_argument(
        '--subject', help=f'what the model or the sensor decides (default: {SUBJECT})'
    )
    parser.add_argument(
        '--labels',
        help="labels of the model's outputs, comma-separated or in a file, such as labels.txt or "
        'data.yaml (default: its own)',
    )
    parser.add_argument(
        '--normalisation',
        choices=[choice.value for choice in DESCRIPTIONS],
        help='the pixels on which the model was trained, if its files do not state them: '
        + '; '.join(f'{choice.value}: {text}' for choice, text in DESCRIPTIONS.items()),
    )
    parser.add_argument(
        '--topic', help=f'topic of the images (default: {DEFAULT_TOPIC}), or of the sensor'
    )
    parser.add_argument('--nav2', action='store_true', help='drive to tasks with Nav2')
    parser.add_argument(
        '--map', type=file_name, metavar='FILE', help='Nav2 map file of the site; implies --nav2'
    )
    size = parser.add_mutually_exclusive_group()
    size.add_argument(
        '--radius', type=metres, help='with a map: radius of a robot, in metres (default: 0.25)'
    )
    size.add_argument(
        '--footprint', help='with a map: outline of a robot as Nav2 writes it, "[[x, y], ...]"'
    )
    parser.add_argument(
        '--from-robot',
        action='store_true',
        help="read map, size, speed, topics and dock from a robot that runs in this terminal's "
        'ROS_DOMAIN_ID, and enable the gate; implies --network and --nav2',
    )
    parser.add_argument(
        '--namespace', help='with --from-robot: which of several robots to read; / for no namespace'
    )
    parser.add_argument(
        '--timeout',
        type=seconds,
        help='with --from-robot: how long to wait for each of its nodes, parameters and map '
        f'(default: {_TIMEOUT_S:g} s)',
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    file = Path(os.path.abspath(os.path.expanduser(arguments.path)))
    if file.suffix.lower() not in ('.yaml', '.yml'):
        file /= 'swarm.yaml'
    has_options = any(vars(arguments)[name] not in (None, False) for name in _OPTIONS)
    if arguments.env:
        return _refuse('--env takes no other option', 2) if has_options else _only_environment(file)
    try:
        _require_free(file)
        if sys.stdin.isatty() and not has_options:
            _ask_options(arguments, file)
        # A script that captures the output would hide the question.
        can_ask = sys.stdin.isatty() and (sys.stdout.isatty() or not has_options)
        new, notes = _with_model(_chosen(arguments, file), arguments, file)
        if arguments.from_robot:
            new = _from_robot(new, arguments, file)
        new, swarm = _write_asking(new, file) if can_ask else _write(new, file)
    except EOFError:
        print('\nthe questions were not answered; nothing was written', file=sys.stderr)
        return 2
    except SwarmFileError as error:
        reason = '\n'.join(problem.message for problem in error.problems)
        return _refuse(f'{reason}\n{_LABELS_HINT}' if '.labels' in reason else reason, 2)
    except MissingSettingError as error:
        options = ' or '.join(f'`{_option(error.key)} {choice}`' for choice in error.choices)
        return _refuse(f'model {arguments.model}: {error.reason}: run again with {options}', 2)
    except (ModelError, ValueError) as error:
        return _refuse(str(error), 2)
    except (KeysError, RobotUnreadableError) as error:
        return _refuse(str(error), 1)
    except OSError as error:
        return _refuse(f'{error.filename or file} cannot be written: {error.strerror}', 1)
    print(f'Wrote {file}' + (f', and the keys in {KEYS_FOLDER}/.' if new.network else ''))
    for note in notes:
        print(note)
    if file.parent != Path.cwd():
        print(f'Go to its directory:\n  cd {shlex.quote(str(file.parent))}')
    print('\n'.join(next_steps(new, swarm)))
    return 0


def _only_environment(file: Path) -> int:
    """Write the script of an existing file."""
    try:
        script = write_environment(load_swarm(file, robots=[]))
    except (SwarmFileError, ValueError) as error:
        return _refuse(str(error), 2)
    except OSError as error:
        return _refuse(f'{error.filename or file} cannot be written: {error.strerror}', 1)
    print(f'Wrote {script}. Start your drivers and nodes after:')
    print(f'  source {shlex.quote(str(script))}')
    return 0


def _refuse(reason: str, code: int) -> int:
    print(f'{reason}\nnothing was written', file=sys.stderr)
    return code


def _option(key: str) -> str:
    return f'--{key.replace("_", "-")}'


def _require_free(path: Path) -> None:
    if os.path.lexists(path):
        raise ValueError(f'{path} exists already; remove it, or name another directory')


def _default_name(file: Path) -> str:
    return 'team' if name_problem(NameKind.SWARM, file.parent.name, '') else file.parent.name


def _ask_options(arguments: argparse.Namespace, file: Path) -> None:
    """Fill in the options from the user's answers."""
    arguments.name = ask('Name of the swarm', _default_name(file), NameKind.SWARM)
    arguments.robots = ask('Number of robots, or their names with commas', _ROBOTS)
    arguments.network = confirm('Does each robot have its own computer, on a network?')
    if arguments.network:
        arguments.hosts = ask('Their hosts with commas (empty: find them by multicast)')
    arguments.model = ask('ONNX model for images (empty: none)')
    if arguments.model:
        path = _model_path(_named_path(arguments.model, file.parent), file)
        if path is None or not is_detector(path):
            arguments.subject = ask('Subject that it decides', SUBJECT, NameKind.SUBJECT)
        arguments.labels = ask("Its labels with commas, or their file (empty: the model's own)")
        arguments.topic = ask('Topic of the images', DEFAULT_TOPIC, NameKind.PATH)
    arguments.nav2 = confirm('Do the robots drive to tasks with Nav2?')


def _require_fitting_options(arguments: argparse.Namespace) -> None:
    given = [key for key in (*_MODEL_OPTIONS, *_NUMBER_OPTIONS) if vars(arguments)[key]]
    if not arguments.numbers:
        for key in given:
            if key in _NUMBER_OPTIONS or not arguments.model:
                needed = '--numbers' if key in _NUMBER_OPTIONS else '--model'
                raise ValueError(f'{_option(key)} needs {needed}')
        return
    allowed = (*_NUMBER_OPTIONS, 'subject', 'topic', 'normalisation' if arguments.model else '')
    if others := [key for key in given if key not in allowed]:
        raise ValueError(f'{_option(others[0])} cannot be given with --numbers')
    for key in ('tolerance', 'deviation' if arguments.model else 'topic'):
        if key not in given:
            raise ValueError(f'--numbers needs {_option(key)}')


def _floats(key: str, joined: str | None) -> tuple[float, ...]:
    try:
        return tuple(map(float, _listed(joined)))
    except ValueError:
        raise ValueError(f'{_option(key)} must be numbers with commas, such as 0.1,0.5') from None


def _chosen(arguments: argparse.Namespace, file: Path) -> NewSwarm:
    _require_fitting_options(arguments)
    if arguments.detector and arguments.subject and not arguments.detect:
        raise ValueError('--subject is for a classifier; a detector has none without --detect')
    for option in _ROBOT_OPTIONS:
        if vars(arguments)[option] is not None and not arguments.from_robot:
            raise ValueError(f'--{option} needs --from-robot')
    name = arguments.name or _default_name(file)
    if problem := name_problem(NameKind.SWARM, name, '--name'):
        raise ValueError(problem)
    hosts = _listed(arguments.hosts)
    default_robots = str(len(hosts) or 1) if arguments.from_robot else _ROBOTS
    robots = (arguments.robots or default_robots).strip()
    return NewSwarm(
        name=name,
        robots=int(robots) if robots.removeprefix('-').isdecimal() else _listed(robots),
        network=arguments.network or bool(hosts) or arguments.from_robot,
        hosts=hosts,
        model=_named_path(arguments.model, file.parent) if arguments.model else '',
        detector=bool(arguments.detector or arguments.detect),
        detect=_listed(arguments.detect),
        select=_listed(arguments.select),
        numbers=_listed(arguments.numbers),
        tolerance=_floats('tolerance', arguments.tolerance),
        deviation=_floats('deviation', arguments.deviation),
        subject=arguments.subject or SUBJECT,
        labels=_labels(arguments.labels or ''),
        topic=arguments.topic or DEFAULT_TOPIC,
        nav2=arguments.nav2 or bool(arguments.map) or arguments.from_robot,
        map=_named_path(arguments.map, file.parent) if arguments.map else '',
        shape=_shape(arguments),
    )


def _is_labels_file(given: str) -> bool:
    if ',' in given:
        return os.path.isfile(os.path.expanduser(given))
    return bool(file_among([given], Path()))


def _labels(given: str) -> tuple[str, ...]:
    if _is_labels_file(given):
        path = resolve(given, Path()) if '://' in given else Path(os.path.expanduser(given))
        return tuple(read_label_file(path))
    # The reader of the file drops invisible characters.
    labels = _listed(normalize_text(given))
    if file := file_among(labels, Path()):
        raise ValueError(f'--labels has the file {file} in a list; give one file, or only labels')
    return labels


def _model_path(named: str, file: Path) -> Path | None:
    """Return the file of a model, or None if the checks of swarm.yaml will report it as missing."""
    try:
        path = resolve(named, file.parent)
    except ValueError:
        return None
    return None if missing(path) else path


def _with_model(
    new: NewSwarm, arguments: argparse.Namespace, file: Path
) -> tuple[NewSwarm, list[str]]:
    """Add what the files of the model show to the choices; also return notes for the user."""
    path = _model_path(new.model, file) if new.model else None
    if path is None:
        return new, []
    found = examine_model(path, new.labels or new.numbers, detector=new.detector)
    given = {key: vars(arguments)[key] for key in _STATED_OPTIONS}
    stated = [stated_setting(key, word) for key, word in given.items() if word not in (None, AUTO)]
    if found.is_detector and new.numbers:
        raise ValueError('--numbers is for a regression; a detector takes --detect')
    if found.is_detector and arguments.output_kind:
        raise ValueError('--output-kind is for a classifier; a detector takes --activation')
    if found.is_detector and new.select:
        raise ValueError('--select is for a classifier; a detector takes --detect')
    if found.is_detector and arguments.subject and not new.detect:
        raise ValueError(
            'the model looks like a detector, which gets `task: detection` and has no subject: '
            'leave out --subject, or name a label with --detect'
        )
    labels = new.labels
    if not found.is_detector and _is_labels_file(arguments.labels or ''):
        labels = tuple(distinct(labels))
    new = replace(
        new,
        detector=found.is_detector,
        labels=labels,
        model_settings=(*stated, *found.settings),
        weight_files=found.weight_files,
    )
    if new.detector and not new.detect:
        found.notes.append('To decide whether an object is present, enable `detect` in the file.')
    return new, found.notes


def _from_robot(new: NewSwarm, arguments: argparse.Namespace, file: Path) -> NewSwarm:
    """Add the values of a running robot to the choices, and print their sources."""
    # Only this option needs ROS.
    from swarm_consensus.operations.setup.from_robot.reader import read_robot

    # Invalid --robots are reported before the wait.
    parse_swarm(swarm_yaml(NewSwarm(new.name, new.robots)), file)
    domain = os.environ.get('ROS_DOMAIN_ID') or '0'
    if not domain.isdecimal() or int(domain) > DOMAIN_ID_MAX:
        raise ValueError(f'ROS_DOMAIN_ID is "{domain}", but must be from 0 to {DOMAIN_ID_MAX}')
    timeout_s = _TIMEOUT_S if arguments.timeout is None else arguments.timeout
    if not 0 < timeout_s < math.inf:
        raise ValueError('--timeout must be positive and finite')
    namespace = arguments.namespace
    if namespace is not None:
        namespace = f'/{namespace.lstrip("/")}'.rstrip('/')
    print(f'Looking for a robot with ROS_DOMAIN_ID={domain} ...', flush=True)
    robot = read_robot(int(domain), namespace, timeout_s, with_map=not new.map)
    new, report = with_robot(new, robot, file, os.environ)
    print('\n'.join(report.lines()), end='\n\n', flush=True)
    return new


def _shape(arguments: argparse.Namespace) -> RobotShape | None:
    if arguments.radius is None and arguments.footprint is None:
        return None if arguments.from_robot else RobotShape(SiteSettings().robot_radius)
    if not (arguments.map or arguments.from_robot):
        raise ValueError('--radius and --footprint need --map')
    if arguments.footprint is None:
        return shape_from(str(arguments.radius))
    return footprint_from(arguments.footprint)


def _listed(joined: str | None) -> tuple[str, ...]:
    return tuple(each.strip() for each in joined.split(',')) if joined else ()


def _named_path(given: str, directory: Path) -> str:
    """Return a file as swarm.yaml names it: relative if it is below the file's directory."""
    if '://' in given:
        return given
    path = Path(os.path.abspath(os.path.expanduser(given)))
    named = str(path.relative_to(directory) if path.is_relative_to(directory) else path)
    if not named.isprintable():
        raise ValueError(f'swarm.yaml cannot hold the path {named!r}; rename the file')
    return named


def _checked(new: NewSwarm, file: Path) -> NewSwarm:
    """Run the checks of `swarm check`, and return the choices with the labels filled in."""
    swarm = parse_swarm(swarm_yaml(replace(new, hosts=())), file)
    names = [robot.name for robot in swarm.robots]
    if new.hosts:
        if len(new.hosts) != len(names):
            raise ValueError(f'give one host for each of the {len(names)} robots, in their order')
        new = replace(new, robots=tuple(names))
        swarm = parse_swarm(swarm_yaml(new), file)
    if new.network and OPERATOR in names:
        raise ValueError(f'"{OPERATOR}" is the name of your own key; give the robot another name')
    if (site := site_settings(swarm).load()) is not None:
        from swarm_consensus.features.fleet.site.examples import example_points, is_single_lane

        for warning in site.warnings:
            print(f'warning: {warning}', file=sys.stderr)
        points = example_points(site.roadmap)
        new = replace(new, points=points)
        swarm = parse_swarm(swarm_yaml(new), file)
        if is_single_lane(site.roadmap, points) and _can_take_turns(swarm):
            new = replace(new, right_of_way=True)
            swarm = parse_swarm(swarm_yaml(new), file)
    # The keys are made after the checks.
    swarm = replace(swarm, keys_folder='')
    # All robots have the same nodes.
    specs = compose(swarm, names[0])
    require_valid(swarm, specs)
    models = try_models(specs)
    if models.missing:
        raise models.missing[0]
    if models.wrong:
        reason = '\n'.join(models.wrong)
        lacks_labels = 'labels' in reason and not new.labels and NOT_A_LABEL not in reason
        raise ValueError(f'{reason}\n{_LABELS_HINT}' if lacks_labels else reason)
    for doubt in models.doubtful:
        print(doubt, file=sys.stderr)
    labels = new.labels
    if new.model and not (new.detector or new.select or new.numbers or labels):
        # A laptop reads the file without the model, so the file must have the labels.
        found = swarm.subjects[new.subject].get('labels')
        labels = tuple(map(str, found)) if isinstance(found, list) else ()
    many = len(labels) > _LABELS_INLINE_MAX
    return replace(new, labels=labels, labels_file=_LABELS_FILE if many else '')


def _can_take_turns(swarm: Swarm) -> bool:
    """Return whether right of way can help: several robots have a parking spot."""
    site = site_settings(swarm).load()
    return site is not None and min(len(swarm.robots), len(site.parking.spots)) > 1


def _write_asking(new: NewSwarm, file: Path) -> tuple[NewSwarm, Swarm]:
    """Like `_write`, but ask once for each setting that the model does not show."""
    try:
        return _write(new, file)
    except MissingSettingError as missing:
        is_stated = any(setting.key == missing.key for setting in new.model_settings)
        if is_stated or not (choice := ask_setting(missing)):
            raise
        settings = (stated_setting(missing.key, choice), *new.model_settings)
    return _write_asking(replace(new, model_settings=settings), file)


def _write(new: NewSwarm, file: Path) -> tuple[NewSwarm, Swarm]:
    """Check the choices, and write all files or none. Return the completed choices too."""
    with ExitStack() as undo:
        for directory in reversed(file.parents):
            if not directory.exists():
                directory.mkdir()
                undo.callback(directory.rmdir)
                chown_to_directory_owner(directory)
        # The checks read the map from its files.
        for name, content in new.robot.map_files.items() if new.robot else ():
            _create(file.parent / name, content, undo)
        new = _checked(new, file)
        if new.labels_file:
            _create(file.parent / new.labels_file, label_file_text(new.labels), undo)
        key = _make_keys(parse_swarm(swarm_yaml(new), file), undo) if new.network else ''
        _create(file, swarm_yaml(new, key), undo)
        swarm = load_swarm(file)
        write_environment(swarm)
        undo.pop_all()
    return new, swarm


def _create(path: Path, content: str | bytes, undo: ExitStack) -> None:
    _require_free(path)
    with path.open('xb') as file:
        undo.callback(path.unlink)
        file.write(content.encode() if isinstance(content, str) else content)
    chown_to_directory_owner(path)


def _make_keys(swarm: Swarm, undo: ExitStack) -> str:
    """Write the keys of the robots and of the operator; return the operator's public key."""
    folder = swarm.file.parent / KEYS_FOLDER
    _require_free(folder)
    undo.callback(shutil.rmtree, folder, ignore_errors=True)
    names = [robot.name for robot in swarm.robots]
    write_keys(folder, deal(swarm.name, names, tolerable_faults(len(names), lies=True)))
    secret = secrets.token_bytes(SEED_BYTES)
    write_own_key(folder, swarm.name, OPERATOR, secret)
    return Signer(secret).public_key.hex()
