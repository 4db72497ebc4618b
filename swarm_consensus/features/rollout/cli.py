"""Show which model files the robots run, roll out a new one, or return to the last."""

from __future__ import annotations

import argparse
import asyncio
import json
import math
from operator import attrgetter
from pathlib import Path
import sys
import termios
import time
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.client.cli.arguments import Parser, seconds
from swarm_consensus.core.client.cli.asking import add_robot_actions, ask, exit_code
from swarm_consensus.core.client.cli.printing import escaped
from swarm_consensus.inference.label_files import read_label_file
from swarm_consensus.inference.pushed.offers import BUILDING_ENGINE, FILE_SETTINGS

if TYPE_CHECKING:
    from swarm_consensus.features.rollout.client import PushProgress
    from swarm_consensus.features.rollout.messages import ModelListing
    from swarm_consensus.features.rollout.protocol.values import ModelRunner

GROUP = 'operate'
MANUAL = 'rollout.md'
HASH_SHOWN = 12
# How long the command waits for the robots that are up to switch.
SWITCH_S = 60.0
POLL_S = 0.5
_ADVICE = 'Check its preprocessing, and the order of its labels.'


def add_arguments(parser: Parser) -> None:
    """Declare the arguments of the verb."""
    add_action = add_robot_actions(parser, timeout=30.0, default='list')
    parser.set_defaults(name='')
    show = add_action('list', 'Show which model files the robots run.')
    show.add_argument('name', nargs='?', default='', metavar='NAME', help='only this model')
    push = add_action('push', 'Roll out a new file of a model.')
    push.add_argument('name', metavar='NAME', help='the model')
    push.add_argument('onnx', type=Path, metavar='FILE', help='the new ONNX file')
    push.add_argument(
        '--labels', type=Path, metavar='FILE', help='its labels, such as labels.txt or data.yaml'
    )
    push.add_argument(
        '--set',
        action='append',
        default=[],
        type=_setting,
        metavar='KEY=VALUE',
        help=f'a setting of this file; repeatable. Keys: {", ".join(FILE_SETTINGS)}',
    )
    push.add_argument(
        '--time-max',
        type=seconds,
        default=0.0,
        metavar='SECONDS',
        help='limit per image (default: twice the present time, and at least 0.1 s)',
    )
    push.add_argument(
        '--deadline',
        type=seconds,
        metavar='SECONDS',
        help='time for the transfer and the trials (default: 1800; above 64 MiB, 3600 plus twice '
        'the transfer)',
    )
    disagreement = push.add_mutually_exclusive_group()
    disagreement.add_argument(
        '--accept-disagreement',
        action='store_true',
        help='adopt a file with the same labels even if it disagrees on most live images',
    )
    disagreement.add_argument(
        '--refuse-disagreement',
        action='store_true',
        help='refuse such a file without asking at the terminal',
    )
    rollback = add_action('rollback', 'Return to the previous file of a model.')
    cancel = add_action('cancel', 'Cancel a push that is in progress.')
    for action in (rollback, cancel):
        action.add_argument(
            'name', nargs='?', default='', metavar='NAME', help='the model, if there are several'
        )
    rollback.add_argument('--original', action='store_true', help='use the file of swarm.yaml')


def _setting(text: str) -> tuple[str, object]:
    key, equals, given = text.partition('=')
    if not equals:
        raise argparse.ArgumentTypeError('write KEY=VALUE, such as mean=[0.5,0.5,0.5]')
    try:
        return key, json.loads(given)
    except ValueError:
        return key, given


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    action = {'list': _list, 'push': _push}.get(arguments.action, _take_back)
    return ask(arguments, lambda client: action(client.rollout, arguments))


def _state(runner: ModelRunner, found: ModelListing) -> str:
    choice = found.choice(runner.model)
    if not runner.sha256:
        return 'does not answer'
    fetching = f'fetching, {runner.fetched} %' if runner.fetched < 100 else ''
    if choice.on_trial and runner.tried == choice.candidate:
        return _verdict(runner)
    if choice.on_trial:
        # Any other verdict is that of an earlier trial.
        return fetching or (
            BUILDING_ENGINE if runner.verdict == BUILDING_ENGINE else 'trying the file'
        )
    if runner.revision != choice.revision:
        return f'behind: {runner.problem or fetching or "switching"}'
    return f'runs {choice.file or "the file of swarm.yaml"} ({runner.sha256[:HASH_SHOWN]})'


def _verdict(runner: ModelRunner) -> str:
    return f'{"accepts" if runner.accepted else "refuses"}: {runner.verdict}'


def _line(runner: ModelRunner, state: str, found: ModelListing) -> str:
    away = 'away; last report: ' if runner.robot in found.away else ''
    return escaped(f'{runner.model}  {runner.robot}/{runner.node}  {away}{state}')


async def _list(rollout: Any, arguments: argparse.Namespace) -> int:
    found = await rollout.list(timeout=arguments.timeout)
    if not found.has_content:
        return exit_code(found)
    runners = [each for each in found.runners if arguments.name in ('', each.model)]
    for runner in sorted(runners, key=attrgetter('model')):
        print(_line(runner, _state(runner, found), found))
    for choice in found.models:
        if choice.refusal and arguments.name in ('', choice.model):
            print(escaped(f'{choice.model}: the last push was not adopted: {choice.refusal}'))
    if found.unreported:
        print(escaped(f'No report from {", ".join(found.unreported)}.'))
    elif found.status.answered and not runners:
        print(f'No robot runs {"this" if arguments.name else "a"} model.')
    return exit_code(found)


class _Progress:
    """Prints each new line about a model once."""

    def __init__(self, model: str) -> None:
        self._model = model
        self._printed: set[str] = set()

    def on_push(self, progress: PushProgress) -> None:
        found = progress.listing
        if found is None:
            self._print(f'uploading, {math.floor(10 * progress.uploaded) * 10} %')
            return
        choice = found.choice(self._model)
        for runner in (each for each in found.runners if each.model == self._model):
            if runner.tried == choice.candidate:
                self._print(_line(runner, _verdict(runner), found))
            elif choice.on_trial and runner.robot not in found.away:
                self._print(_line(runner, _state(runner, found), found))

    async def follow_switch(self, rollout: Any, revision: int, timeout_s: float) -> int:
        """Wait until the robots that are up run a revision; return the exit code."""
        deadline_s = time.monotonic() + SWITCH_S
        while True:
            found = await rollout.list(timeout=timeout_s)
            reported = found.runners if found.has_content else ()
            runners = [x for x in reported if x.model == self._model and x.robot not in found.away]
            for runner in runners:
                self._print(_line(runner, _state(runner, found), found))
            switched = found.status.answered and all(
                x.sha256 and x.revision == revision for x in runners
            )
            if switched or time.monotonic() >= deadline_s:
                break
            await asyncio.sleep(POLL_S)
        if found.away:
            self._print(escaped(f'Away, and will catch up: {", ".join(found.away)}.'))
        if not switched:
            print('The file is in force, but not all robots run it yet.', file=sys.stderr)
        return 0 if switched else 1

    def _print(self, line: str) -> None:
        if line not in self._printed:
            self._printed.add(line)
            print(line, flush=True)


async def _confirm(warning: str) -> bool:
    """Ask at the terminal, while the client keeps running."""
    loop = asyncio.get_running_loop()
    terminal = sys.stdin.fileno()
    # A key that was pressed during the transfer is no answer.
    termios.tcflush(terminal, termios.TCIFLUSH)
    print(f'WARNING: {warning}. {_ADVICE}\nSwitch to it anyway? [y/N] ', end='', flush=True)
    has_typed = asyncio.Event()
    loop.add_reader(terminal, has_typed.set)
    try:
        await has_typed.wait()
    finally:
        loop.remove_reader(terminal)
    return sys.stdin.readline().strip().lower() in ('y', 'yes')


async def _decline(warning: str) -> bool:
    """Answer for a script, which cannot be asked."""
    print(f'{_ADVICE} If the new file is right, pass --accept-disagreement.', file=sys.stderr)
    return False


async def _push(rollout: Any, arguments: argparse.Namespace) -> int:
    is_terminal = sys.stdin is not None and sys.stdin.isatty() and sys.stdout.isatty()
    progress = _Progress(arguments.name)
    try:
        outcome = await rollout.push(
            arguments.name,
            arguments.onnx,
            labels=read_label_file(arguments.labels) if arguments.labels else (),
            settings=dict(arguments.set),
            time_max=arguments.time_max,
            deadline=arguments.deadline,
            timeout=arguments.timeout,
            on_progress=progress.on_push,
            accept_disagreement=arguments.accept_disagreement,
            confirm=_confirm if is_terminal and not arguments.refuse_disagreement else _decline,
        )
    except (OSError, ValueError) as error:
        print(escaped(f'REFUSED: {error}'), file=sys.stderr)
        return 1
    if outcome.warning:
        print(
            f'WARNING: {outcome.warning}. `swarm models rollback` undoes the push.', file=sys.stderr
        )
    return exit_code(outcome) or await progress.follow_switch(
        rollout, outcome.revision, arguments.timeout
    )


async def _take_back(rollout: Any, arguments: argparse.Namespace) -> int:
    name = arguments.name
    timeout_s = arguments.timeout
    if not name:
        found = await rollout.list(timeout=timeout_s)
        if not found.status.answered:
            return exit_code(found)
        if len(found.models) != 1:
            pushed = ', '.join(each.model for each in found.models) or 'none'
            print(escaped(f'name the model; these were pushed: {pushed}'), file=sys.stderr)
            return 2
        name = found.models[0].model
    if arguments.action == 'cancel':
        return exit_code(await rollout.cancel(name, timeout=timeout_s))
    outcome = await rollout.roll_back(name, to_original=arguments.original, timeout=timeout_s)
    return exit_code(outcome) or await _Progress(name).follow_switch(
        rollout, outcome.revision, timeout_s
    )
