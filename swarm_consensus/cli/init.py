"""Write a new swarm.yaml, with keys if the robots are on a network."""

from __future__ import annotations

import argparse
from contextlib import ExitStack
from dataclasses import replace
import os
from pathlib import Path
import secrets
import shlex
import shutil
import sys

from swarm_consensus.cli._support.models import try_models
from swarm_consensus.cli._support.validation import require_valid
from swarm_consensus.core.base.owners import hand_over
from swarm_consensus.core.base.typed_text import plain
from swarm_consensus.core.cli.arguments import file_name, metres
from swarm_consensus.core.decisions.tolerance import faults_most
from swarm_consensus.core.graph.name_rules import NameKind, name_problem
from swarm_consensus.core.settings.compose import compose
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import load_swarm, parse_swarm
from swarm_consensus.core.transport.dealing import deal
from swarm_consensus.core.transport.errors import KeysError
from swarm_consensus.core.transport.key_files import KEY_SUFFIX, write_keys, write_own_key
from swarm_consensus.core.transport.signing import SEED_BYTES, Signer
from swarm_consensus.features.site.checks import site_settings
from swarm_consensus.features.site.settings import SiteSettings
from swarm_consensus.features.site.shape import RobotShape, footprint_from, shape_from
from swarm_consensus.operations.setup.new_swarm import (
    DEFAULT_TOPIC,
    KEYS_FOLDER,
    OPERATOR,
    SUBJECT,
    NewSwarm,
    next_steps,
    swarm_yaml,
)

GROUP = 'set up'

_ROBOTS = '3'
_LABELS_INLINE_MAX = 20
_LABELS_FILE = 'swarm_labels.txt'
_MODEL_HINT = 'give the labels of the model with --labels, and add --detector if it is a detector'
_MODEL_OPTIONS = ('detector', 'subject', 'labels', 'topic')
_SITE_OPTIONS = ('map', 'radius', 'footprint')
_OPTIONS = ('name', 'robots', 'network', 'hosts', 'model', 'nav2', *_SITE_OPTIONS, *_MODEL_OPTIONS)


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
    parser.add_argument('--name', help='name of the swarm (default: that of the directory)')
    parser.add_argument(
        '--robots', help=f'number of robots, or comma-separated names (default: {_ROBOTS})'
    )
    parser.add_argument(
        '--network',
        action='store_true',
        help='each robot has its own computer: use the private link, and make keys',
    )
    parser.add_argument(
        '--hosts',
        help='comma-separated host of each robot, for networks without multicast; '
        'implies --network',
    )
    parser.add_argument('--model', type=file_name, metavar='FILE', help='ONNX model for images')
    parser.add_argument(
        '--detector', action='store_true', help='the model is an object detector, not a classifier'
    )
    parser.add_argument('--subject', help=f'what the classifier decides (default: {SUBJECT})')
    parser.add_argument(
        '--labels', help="comma-separated labels of the model's outputs (default: its own)"
    )
    parser.add_argument('--topic', help=f'topic of the images (default: {DEFAULT_TOPIC})')
    parser.add_argument('--nav2', action='store_true', help='drive to tasks with Nav2')
    parser.add_argument(
        '--map', type=file_name, metavar='FILE', help='Nav2 map file of the site; implies --nav2'
    )
    size = parser.add_mutually_exclusive_group()
    size.add_argument(
        '--radius', type=metres, help='with --map: radius of a robot, in metres (default: 0.25)'
    )
    size.add_argument(
        '--footprint', help='with --map: outline of a robot as Nav2 writes it, "[[x, y], ...]"'
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    file = Path(os.path.abspath(os.path.expanduser(arguments.path)))
    if file.suffix.lower() not in ('.yaml', '.yml'):
        file /= 'swarm.yaml'
    try:
        _require_free(file)
        if sys.stdin.isatty() and all(vars(arguments)[name] in (None, False) for name in _OPTIONS):
            _ask(arguments, _default_name(file))
        new = _checked(_chosen(arguments, file), file)
        swarm = _write(new, file)
    except EOFError:
        print('\nthe questions were not answered; nothing was written', file=sys.stderr)
        return 2
    except SwarmFileError as error:
        reason = '\n'.join(problem.message for problem in error.problems)
        return _refuse(f'{reason}\n{_MODEL_HINT}' if '.labels' in reason else reason, 2)
    except ValueError as error:
        return _refuse(str(error), 2)
    except KeysError as error:
        return _refuse(str(error), 1)
    except OSError as error:
        return _refuse(f'{error.filename or file} cannot be written: {error.strerror}', 1)
    print(f'Wrote {file}' + (f', and the keys in {KEYS_FOLDER}/.' if new.network else ''))
    if file.parent != Path.cwd():
        print(f'Go to its directory:\n  cd {shlex.quote(str(file.parent))}')
    print('\n'.join(next_steps(new, swarm)))
    return 0


def _refuse(reason: str, code: int) -> int:
    print(f'{reason}\nnothing was written', file=sys.stderr)
    return code


def _require_free(path: Path) -> None:
    if os.path.lexists(path):
        raise ValueError(f'{path} exists already; remove it, or name another directory')


def _default_name(file: Path) -> str:
    return 'team' if name_problem(NameKind.SWARM, file.parent.name, '') else file.parent.name


def _ask(arguments: argparse.Namespace, name: str) -> None:
    """Fill in the options from the user's answers."""
    arguments.name = _answer('Name of the swarm', name, NameKind.SWARM)
    arguments.robots = _answer('Number of robots, or their names with commas', _ROBOTS)
    arguments.network = _confirmed('Does each robot have its own computer, on a network?')
    if arguments.network:
        arguments.hosts = _answer('Their hosts with commas (empty: find them by multicast)')
    arguments.model = _answer('ONNX model for images (empty: none)')
    if arguments.model:
        arguments.detector = _confirmed('Is it an object detector, and not a classifier?')
        if not arguments.detector:
            arguments.subject = _answer('Subject that it decides', SUBJECT, NameKind.SUBJECT)
        arguments.labels = _answer("Its labels with commas (empty: the model's own)")
        arguments.topic = _answer('Topic of the images', DEFAULT_TOPIC, NameKind.PATH)
    arguments.nav2 = _confirmed('Do the robots drive to tasks with Nav2?')


def _answer(question: str, default: str = '', kind: NameKind | None = None) -> str:
    while True:
        answer = input(f'{question} [{default}]: ' if default else f'{question}: ').strip()
        problem = name_problem(kind, answer, 'the answer') if kind and answer else ''
        if not problem:
            return answer or default
        print(problem)


def _confirmed(question: str) -> bool:
    while (answer := _answer(f'{question} (y/n)', 'n').lower()) not in ('y', 'yes', 'n', 'no'):
        print('answer y or n')
    return answer.startswith('y')


def _chosen(arguments: argparse.Namespace, file: Path) -> NewSwarm:
    if not arguments.model and (given := [x for x in _MODEL_OPTIONS if vars(arguments)[x]]):
        raise ValueError(f'--{given[0]} needs --model')
    if arguments.detector and arguments.subject:
        raise ValueError('--subject is for a classifier; a detector has none')
    robots = (arguments.robots or _ROBOTS).strip()
    return NewSwarm(
        name=arguments.name or _default_name(file),
        robots=int(robots) if robots.removeprefix('-').isdecimal() else _listed(robots),
        network=arguments.network or bool(arguments.hosts),
        hosts=_listed(arguments.hosts),
        model=_named_path(arguments.model, file.parent) if arguments.model else '',
        detector=arguments.detector,
        subject=arguments.subject or SUBJECT,
        # The reader of the file drops invisible characters.
        labels=_listed(plain(arguments.labels or '')),
        topic=arguments.topic or DEFAULT_TOPIC,
        nav2=arguments.nav2 or bool(arguments.map),
        map=_named_path(arguments.map, file.parent) if arguments.map else '',
        shape=_shape(arguments),
    )


def _shape(arguments: argparse.Namespace) -> RobotShape:
    if arguments.radius is None and arguments.footprint is None:
        return RobotShape(SiteSettings().robot_radius)
    if not arguments.map:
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
    if problem := name_problem(NameKind.SWARM, new.name, '--name'):
        raise ValueError(problem)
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
        from swarm_consensus.features.site.examples import example_points, is_single_lane

        for warning in site.warnings:
            print(f'warning: {warning}', file=sys.stderr)
        points = example_points(site.roadmap)
        new = replace(new, points=points)
        swarm = parse_swarm(swarm_yaml(new), file)
        if is_single_lane(site.roadmap, points) and _can_take_turns(swarm):
            new = replace(new, right_of_way=True)
            swarm = parse_swarm(swarm_yaml(new), file)
    # All robots have the same nodes.
    specs = compose(swarm, names[0])
    require_valid(swarm, specs)
    models = try_models(specs)
    if models.wrong:
        raise ValueError('\n'.join([*models.wrong, _MODEL_HINT]))
    for doubt in models.doubtful:
        print(doubt, file=sys.stderr)
    labels = new.labels
    if new.model and not new.detector and not labels:
        # A laptop reads the file without the model, so the file must have the labels.
        found = swarm.subjects[new.subject].get('labels')
        labels = tuple(map(str, found)) if isinstance(found, list) else ()
    many = len(labels) > _LABELS_INLINE_MAX
    return replace(new, labels=labels, labels_file=_LABELS_FILE if many else '')


def _can_take_turns(swarm: Swarm) -> bool:
    """Return whether right of way can help: several robots have a parking spot."""
    site = site_settings(swarm).load()
    return site is not None and min(len(swarm.robots), len(site.parking.spots)) > 1


def _write(new: NewSwarm, file: Path) -> Swarm:
    """Write all files, or none."""
    with ExitStack() as undo:
        for directory in reversed(file.parents):
            if not directory.exists():
                directory.mkdir()
                undo.callback(directory.rmdir)
                hand_over(directory)
        if new.labels_file:
            _create(file.parent / new.labels_file, '\n'.join(new.labels) + '\n', undo)
        key = _make_keys(parse_swarm(swarm_yaml(new), file), undo) if new.network else ''
        _create(file, swarm_yaml(new, key), undo)
        swarm = load_swarm(file)
        undo.pop_all()
    return swarm


def _create(path: Path, text: str, undo: ExitStack) -> None:
    _require_free(path)
    with path.open('x', encoding='utf-8') as file:
        undo.callback(path.unlink)
        file.write(text)
    hand_over(path)


def _make_keys(swarm: Swarm, undo: ExitStack) -> str:
    """Write the keys of the robots and of the operator; return the operator's public key."""
    folder = swarm.file.parent / KEYS_FOLDER
    _require_free(folder)
    folder.mkdir(mode=0o700)
    undo.callback(shutil.rmtree, folder)
    hand_over(folder)
    _create(folder / '.gitignore', f'*{KEY_SUFFIX}\n', undo)
    names = [robot.name for robot in swarm.robots]
    write_keys(folder, deal(swarm.name, names, faults_most(len(names), lies=True)))
    secret = secrets.token_bytes(SEED_BYTES)
    write_own_key(folder, swarm.name, OPERATOR, secret)
    return Signer(secret).public_key.hex()
