"""Restart a swarm whose majority is gone for good, or let a fenced robot join it."""

from __future__ import annotations

import argparse
from contextlib import closing
import sys
import time
from typing import TYPE_CHECKING

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.client.cli.arguments import file_name, seconds
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.core.radio.wire.errors import KeysError, MalformedError
from swarm_consensus.core.radio.wire.hashes import FENCED_MARK, GENERATION_MAX
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.core.storage.errors import StorageDamaged, StorageError, StorageLocked
from swarm_consensus.core.storage.generation import Generation, GenerationStatus, stored_generation
from swarm_consensus.features.admin.access.history.merging import merge_histories
from swarm_consensus.features.admin.access.stored_changes import change_records, recorded_changes
from swarm_consensus.operations.recovery.known_keys import kept_lines, known_changes
from swarm_consensus.operations.recovery.machine import carry_out, place_of, read_storage
from swarm_consensus.operations.recovery.plan import RecoveryError, plan_recovery
from swarm_consensus.operations.recovery.rewriting import join
from swarm_consensus.operations.recovery.survivors import HeardSurvivors, Survivor, stored_survivor
from swarm_consensus.operations.setup.account import require_account

if TYPE_CHECKING:
    from swarm_consensus.core.settings.swarm import Swarm
    from swarm_consensus.core.storage.port import Recovered

GROUP = 'operate'
MANUAL = 'backup.md#recover-from-a-lost-majority'

# Long enough for discovery, and for several campaigns of each voter.
LISTEN_S, LISTEN_S_MAX = 8.0, 600.0


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('file', type=file_name, metavar='FILE', help='path of the swarm.yaml')
    parser.add_argument(
        '--robot', help='a stopped robot on this machine (default: the most advanced one)'
    )
    parser.add_argument(
        '--survivor',
        nargs='+',
        default=[],
        metavar='ROBOT',
        help='voters that survive on other machines, but do not run now',
    )
    parser.add_argument(
        '--listen',
        type=seconds,
        default=LISTEN_S,
        metavar='SECONDS',
        help='how long to listen for running robots (default: %(default)s)',
    )
    parser.add_argument(
        '--offline', action='store_true', help='do not listen; a live quorum goes unnoticed'
    )
    parser.add_argument(
        '--force', action='store_true', help='recover from a robot that is not the most advanced'
    )
    parser.add_argument(
        '--join',
        type=int,
        metavar='GENERATION',
        help='instead, set the files of --robot aside, so that it joins the recovered swarm',
    )
    parser.add_argument('--dry-run', action='store_true', help='only show what would be done')
    parser.add_argument('--yes', action='store_true', help='do not ask for confirmation')
    parser.add_argument(
        '--as-root', action='store_true', help='under sudo, confirm that root runs the robots'
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    try:
        if not (arguments.yes or arguments.dry_run or sys.stdin.isatty()):
            raise RecoveryError('there is no terminal to ask on: try --dry-run, then add --yes')
        if not 1 <= arguments.listen <= LISTEN_S_MAX:
            raise RecoveryError(f'--listen must be between 1 and {LISTEN_S_MAX:g} s')
        swarm = load_swarm(arguments.file, robots=[])
        allowed = _allowed(swarm)
        for robot in filter(None, (arguments.robot, *arguments.survivor)):
            if allowed is not None and robot not in allowed:
                raise RecoveryError(f"'{robot}' is not a robot of {arguments.file}")
        (_recover if arguments.join is None else _join)(swarm, arguments)
    except (
        RecoveryError,
        StorageError,
        SwarmFileError,
        KeysError,
        MalformedError,
        ValueError,
    ) as error:
        sys.stdout.flush()
        print(error, file=sys.stderr)
        return 1
    return 0


def _allowed(swarm: Swarm) -> list[str] | None:
    """Return the robots that may hold the log; None if membership is open."""
    is_open = swarm.robots[0].consensus.get('membership') == 'open'
    return None if is_open else [robot.name for robot in swarm.robots]


def _recover(swarm: Swarm, arguments: argparse.Namespace) -> None:
    stored, running = _read_machine(swarm, arguments.robot)
    local = {robot: stored_survivor(robot, content) for robot, content in stored.items()}
    robot = arguments.robot or max(local, key=lambda name: _rank(local[name]))
    heard = [] if arguments.offline else _listen(swarm, arguments.listen)
    for each in (*local.values(), *heard):
        print(f'  {each.robot:<16} {_describe(each)}')
    if not arguments.robot and any(
        each.has_other_log_than(local[robot]) for each in local.values()
    ):
        raise RecoveryError('the logs on this machine differ: name the one to keep with --robot')
    if unheard := sorted(running - {each.robot for each in heard}):
        raise RecoveryError(f'{", ".join(unheard)} runs on this machine but was not heard: stop it')
    plan = plan_recovery(
        robot,
        stored[robot],
        [*(each for each in local.values() if each.robot != robot), *heard],
        allowed=_allowed(swarm),
        now_ms=time.time_ns() // MILLISECOND,
        named=[each for each in arguments.survivor if each != robot],
        force=arguments.force,
    )
    if not heard:
        doubt = 'no running robot was heard: make sure that the others are gone, not out of reach'
        plan = replace(plan, doubts=(*plan.doubts, doubt))
    print('\n'.join(plan.lines()))
    added = _missing_key_changes(swarm, stored[robot])
    if _confirmed(arguments, f'Recover the swarm {swarm.name} from {robot}?'):
        aside = carry_out(place_of(swarm, robot), stored[robot], plan, added)
        print(f'{robot} has founded generation {plan.generation.number}; its old log is in {aside}')
        print(f'Start {robot}. The other survivors follow by themselves.')


def _read_machine(swarm: Swarm, wanted: str | None) -> tuple[dict[str, Recovered], set[str]]:
    """Return the storage of each stopped robot on this machine, and the running robots."""
    stored, running = {}, set()
    for robot in dict.fromkeys(filter(None, (*(each.name for each in swarm.robots), wanted))):
        try:
            if (content := read_storage(place_of(swarm, robot))) is not None:
                stored[robot] = content
        except StorageLocked:
            running.add(robot)
        except StorageDamaged as error:
            if robot == wanted:
                raise RecoveryError(f'{error.finding}: recover from another robot') from None
            print(f'  {robot:<16} unusable: {error.finding}')
    if wanted in running or (running and not stored):
        raise RecoveryError(f'{wanted or min(running)} is running: stop the robot to recover from')
    if not stored or (wanted and wanted not in stored):
        folder = place_of(swarm, wanted or swarm.robots[0].name).folder
        raise RecoveryError(
            f'there is no usable log in {folder if wanted else folder.parent}: run this command '
            'on a surviving robot, as the user that runs the swarm'
        )
    return stored, running


def _rank(survivor: Survivor) -> tuple[int, tuple[int, int]]:
    generation = -1 if survivor.generation == FENCED_MARK else survivor.generation
    return generation if survivor.has_log else -2, survivor.end or (0, 0)


def _listen(swarm: Swarm, duration_s: float) -> list[Survivor]:
    # Imported late, since --offline and --join need no ROS.
    from swarm_consensus.cli._support.link_frames import LinkFrames

    heard = HeardSurvivors(swarm.name, [robot.name for robot in swarm.robots])
    try:
        frames = LinkFrames(swarm)
    except ValueError as error:
        raise RecoveryError(f'{error}. To recover without listening, add --offline') from None
    with closing(frames):
        deadline_s = time.monotonic() + duration_s
        while time.monotonic() < deadline_s:
            for frame in frames.take():
                heard.hear(frame)
        if unreadable := sorted({*frames.unanswered(), *heard.encrypted}):
            raise RecoveryError(
                f'{", ".join(unreadable)} can be heard, but the frames cannot be decrypted: give '
                'this machine a key that those robots accept, or stop them'
            )
    return [each for _, each in sorted(heard.found.items())]


def _describe(survivor: Survivor) -> str:
    words = ['running' if survivor.running else 'stopped, on this machine']
    if survivor.generation == FENCED_MARK:
        words.append('fenced')
    elif survivor.generation:
        words.append(f'generation {survivor.generation}')
    if survivor.leads:
        words.append('leader')
    elif survivor.has_log and survivor.end:
        words.append('log ends in term {} at entry {}'.format(*survivor.end))
    elif survivor.committed:
        words.append(f'has applied entry {survivor.committed}')
    else:
        words.append('no log' if survivor.end else 'log unknown')
    if survivor.differs_from:
        words.append(f'log {survivor.log_id:08x} differs from {" ".join(survivor.differs_from)}')
    return ', '.join(words)


def _join(swarm: Swarm, arguments: argparse.Namespace) -> None:
    robot, number = arguments.robot, arguments.join
    if not robot:
        raise RecoveryError('--join needs --robot')
    if not 0 < number <= GENERATION_MAX:
        raise RecoveryError(f'--join {number}: no generation has this number')
    require_account(swarm, [robot], trust_sudo=arguments.as_root)
    place = place_of(swarm, robot)
    kept = stored_generation(content.records if (content := read_storage(place)) else ())
    known = kept.generation.number == number
    if known and kept.status is not GenerationStatus.FENCED:
        print(f'{robot} is set for generation {number} already: start it')
        return
    if kept.status is GenerationStatus.FENCED and number < kept.generation.number:
        raise RecoveryError(f'{robot} was fenced by generation {kept.generation.number}')
    if content is None:
        print(f'WARNING: {place.folder} has no log. Is this the machine and user of {robot}?')
    print(f'{robot} gives up its log and shared state for those of generation {number}.')
    print('A stop that is active on it stays, and stops the recovered swarm until it is released.')
    added = _missing_key_changes(swarm, content)
    if _confirmed(arguments, f'Let {robot} join generation {number}?'):
        generation = kept.generation if known else Generation(number)
        aside = join(place, robot, content, generation, time.time_ns() // MILLISECOND, added)
        print(f'Start {robot}.' + (f' Its old files are in {aside}' if content else ''))


def _missing_key_changes(swarm: Swarm, stored: Recovered | None) -> list[Record]:
    """Print the changes of keys that this machine knows and a robot lacks; return their records."""
    own = recorded_changes(stored.records if stored else ())
    history = merge_histories(swarm.name, own, known_changes(swarm))
    for line in kept_lines(history):
        print(escaped(line))
    return change_records(each.change for each in history.added)


def _confirmed(arguments: argparse.Namespace, question: str) -> bool:
    """
    Return whether to go on; False for a dry run.

    :raises RecoveryError: the operator declines.
    """
    if arguments.dry_run:
        print('This was a dry run; nothing was changed.')
        return False
    if not arguments.yes:
        print(f'{question} Type yes: ', end='', flush=True)
        if sys.stdin.readline().strip().lower() != 'yes':
            raise RecoveryError('nothing was changed')
    return True
