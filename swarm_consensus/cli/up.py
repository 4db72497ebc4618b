"""Start the robots of a swarm.yaml as processes, and restart nodes that die."""

from __future__ import annotations

import argparse
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
import math
import os
from pathlib import Path
import queue
import re
import signal
import sys
import tempfile
import threading
from typing import TYPE_CHECKING, TextIO

from swarm_consensus.cli._support.validation import require_valid
from swarm_consensus.core.cli.arguments import file_name, seconds
from swarm_consensus.core.cli.printing import unescaped, without_controls
from swarm_consensus.core.graph.name import CONSENSUS_NODE
from swarm_consensus.core.graph.renaming import resolved
from swarm_consensus.core.processes import middleware
from swarm_consensus.core.processes.child_process import ProcessCommand
from swarm_consensus.core.processes.node_commands import node_commands
from swarm_consensus.core.processes.node_spec import NodeSpec
from swarm_consensus.core.processes.supervision import (
    Patience,
    Phase,
    ProcessEvent,
    ProcessEventKind,
    Respawn,
)
from swarm_consensus.core.processes.supervisor import Supervisor
from swarm_consensus.core.settings.compose import compose, members_command
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_checks import rule_warnings
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.core.storage.errors import StorageError
from swarm_consensus.core.storage.folder import default_folder, holder_of, robot_folder
from swarm_consensus.inference.manifest import INFERENCE_NODE
from swarm_consensus.views.view_spec import compose_view

# Distinguishable on dark and light backgrounds; red is reserved for errors.
_COLORS = (36, 33, 35, 32, 34, 96, 93, 95, 92, 94)
_RED = 31
_BOLD = 1
# Loggers put a colour before a line and a reset after it. Codes in between come from data.
_LOG_STYLES = re.compile(r'^(?:\x1b\[[\d;]*m)+|\x1b\[0?m$')
_LOG_COLOR = re.compile(r'(?:\x1b\[0m)?\x1b\[(?:[01];)?([39][1-6])m')

if TYPE_CHECKING:
    from swarm_consensus.cli._support.readiness import ReadinessState

GROUP = 'set up'

LOG_LEVELS = ('debug', 'info', 'warn', 'error', 'fatal')
READY_TIMEOUT_S = 30.0
STOP_TIMEOUT_S = Patience().before_kill
_LOOK = 1.0  # s
_OVER = (Phase.DOWN, Phase.ENDED, Phase.FAILED)


def already_running(swarm: Swarm, specs: Iterable[NodeSpec]) -> str:
    """Describe the robots that are already running and their processes; '' if there are none."""
    running = {}
    for spec in specs:
        if spec.executable == CONSENSUS_NODE:
            base = str(spec.parameters.get('storage_folder', ''))
            try:
                folder = (
                    robot_folder(Path(base).expanduser(), swarm.name, spec.robot)
                    if base
                    else default_folder(swarm.name, spec.robot)
                )
            except StorageError:
                # The node itself will report the error and the setting at fault.
                continue
            if process := holder_of(folder):
                running[spec.robot] = process
    if not running:
        return ''
    robots = ', '.join(running)
    starters = sorted({_parent(process) for process in running.values()} - {0, 1})
    verb = 'runs' if len(running) == 1 else 'run'
    by = f', started by process {", ".join(map(str, starters))}' if starters else ''
    nodes = ', '.join(map(str, running.values()))
    return (
        f'{robots} of swarm {swarm.name} {verb} here already{by} (consensus_node: {nodes}); end '
        'that first, or start others with --robots'
    )


def _parent(process: int) -> int:
    """Return the ID of the parent process, or 0 if it is unavailable."""
    try:
        status = Path(f'/proc/{process}/stat').read_text()
    except OSError:
        return 0
    # The preceding process name may contain spaces and parentheses.
    return int(status.rpartition(')')[2].split()[1])


def wants_color(stream: TextIO) -> bool:
    """Return whether a stream is a terminal and NO_COLOR is unset (no-color.org)."""
    return stream.isatty() and not os.environ.get('NO_COLOR')


class Console:
    """
    Thread-safe printer of whole lines.

    :param labels: node names, `<robot>/<node>`; the nodes of one robot share a colour.
    """

    def __init__(self, labels: Iterable[str], stream: TextIO | None = None) -> None:
        self._stream = unescaped(sys.stdout if stream is None else stream)
        self.color = wants_color(self._stream)
        names = list(labels)
        self._width = max((len(name) for name in [*names, 'swarm']), default=0)
        robots = list(dict.fromkeys(name.partition('/')[0] for name in names))
        self._colors = {
            robot: _COLORS[number % len(_COLORS)] for number, robot in enumerate(robots)
        }
        self._lock = threading.Lock()

    def line(self, label: str, text: str) -> None:
        """Print a line of a node's output."""
        color = self._colors.get(label.partition('/')[0], _BOLD)
        shown = without_controls(_LOG_STYLES.sub('', text))
        if log_color := _LOG_COLOR.match(text):
            shown = self._painted(shown, int(log_color[1]))
        self._print(f'{self._painted(label.ljust(self._width), color)} | {shown}')

    def say(self, text: str, *, error: bool = False) -> None:
        """Print a message from the `swarm` command itself."""
        text = without_controls(text)
        name = self._painted('swarm'.ljust(self._width), _RED if error else _BOLD)
        self._print(f'{name} | {self._painted(text, _RED) if error else text}')

    def _painted(self, text: str, color: int) -> str:
        return f'\x1b[{color}m{text}\x1b[0m' if self.color else text

    def _print(self, text: str) -> None:
        with self._lock:
            try:
                print(text, file=self._stream, flush=True)
            except BrokenPipeError:
                # The reader closed the pipe; the swarm keeps running until a signal stops it.
                self._stream = open(os.devnull, 'w', encoding='utf-8')  # noqa: SIM115


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the verb."""
    parser.add_argument('file', type=file_name, help='path of the swarm.yaml')
    parser.add_argument('--robots', help='comma-separated list of robots to run (default: all)')
    parser.add_argument(
        '--guests',
        help='comma-separated list of guests (robots not in the file; needs `membership: open`); '
        'without --robots, only the guests run',
    )
    parser.add_argument(
        '--view', action='store_true', help='also run view_node, for RViz and Foxglove'
    )
    parser.add_argument(
        '--log-level', choices=LOG_LEVELS, default='', help='log level of the nodes'
    )
    parser.add_argument(
        '--respawn',
        action=argparse.BooleanOptionalAction,
        default=True,
        help='restart nodes that die, after at most 10 s (default: yes)',
    )
    parser.add_argument(
        '--use-sim-time', action='store_true', help='use simulated time from /clock'
    )
    parser.add_argument(
        '--ready-timeout',
        metavar='SECONDS',
        type=seconds,
        default=READY_TIMEOUT_S,
        help='report robots that are not ready after this time (default: 30; 0: do not wait)',
    )
    parser.add_argument(
        '--stop-timeout',
        metavar='SECONDS',
        type=seconds,
        default=STOP_TIMEOUT_S,
        help='on shutdown, kill nodes that still run after this time; raise it for slow disks '
        f'(default: {STOP_TIMEOUT_S:g})',
    )


def run(arguments: argparse.Namespace) -> int:
    """Run the verb."""
    if not 0.0 < arguments.stop_timeout < math.inf:
        print(f'--stop-timeout is {arguments.stop_timeout:g} s, give more than 0', file=sys.stderr)
        return 2
    guests = _names(arguments.guests) or []
    robots = _names(arguments.robots)
    if robots is None and guests:
        robots = []
    try:
        swarm = load_swarm(arguments.file, robots=robots, guests=guests)
    except SwarmFileError as error:
        print(error, file=sys.stderr)
        return 2
    specs = [
        spec
        for spec in compose(swarm, use_sim_time=arguments.use_sim_time)
        if robots is None or spec.robot in (*robots, *guests)
    ]
    if arguments.view:
        specs.append(compose_view(swarm, use_sim_time=arguments.use_sim_time))
    return run_nodes(
        swarm,
        specs,
        log_level=arguments.log_level,
        respawn=arguments.respawn,
        ready_timeout=arguments.ready_timeout,
        stop_timeout=arguments.stop_timeout,
    )


def run_nodes(
    swarm: Swarm,
    specs: Sequence[NodeSpec],
    *,
    log_level: str = '',
    respawn: bool = True,
    ready_timeout: float = READY_TIMEOUT_S,
    stop_timeout: float = STOP_TIMEOUT_S,
    programs: Sequence[ProcessCommand] = (),
) -> int:
    """
    Run nodes until a signal arrives or all have exited; return the exit code.

    :param log_level: log level of the nodes; '' uses the ROS default.
    :param respawn: whether to restart nodes that die.
    :param ready_timeout: seconds to wait for all robots to follow a leader and load their models
        before reporting those that are not ready; 0 skips the wait.
    :param stop_timeout: seconds that a node may take to exit before it is killed.
    :param programs: additional processes, which inherit the nodes' middleware settings.
    """
    running = already_running(swarm, specs)
    if running:
        print(f'{swarm.file}: {running}', file=sys.stderr)
        return 1
    with tempfile.TemporaryDirectory(prefix='swarm_') as folder:
        commands = node_commands(
            specs,
            Path(folder),
            log_level=log_level,
            environment=_log_variables(wants_color(sys.stdout)),
        )
        commands += [
            replace(each, environment={**commands[0].environment, **each.environment})
            for each in programs
        ]
        # Adopt the nodes' environment, so that the readiness check uses the same middleware.
        os.environ.update(commands[0].environment)
        # Not earlier: the user's code may load the middleware when it is imported.
        try:
            require_valid(swarm, specs)
        except SwarmFileError as error:
            print(error, file=sys.stderr)
            return 2
        return _Run(
            swarm,
            specs,
            commands,
            Respawn() if respawn else None,
            ready_timeout,
            Patience.lasting(stop_timeout),
        ).run()


def _names(joined: str | None) -> list[str] | None:
    return None if joined is None else [name.strip() for name in joined.split(',')]


def _log_variables(color: bool) -> dict[str, str]:
    """Return the nodes' logging variables; the format omits the name, which we prefix."""
    wanted = {
        'RCUTILS_COLORIZED_OUTPUT': '1' if color else '0',
        'RCUTILS_CONSOLE_OUTPUT_FORMAT': '[{severity}] {message}',
    }
    return {name: value for name, value in wanted.items() if name not in os.environ}


class _Run:
    """One run of a swarm."""

    def __init__(
        self,
        swarm: Swarm,
        specs: Sequence[NodeSpec],
        commands: Sequence[ProcessCommand],
        respawn: Respawn | None,
        ready_timeout: float,
        patience: Patience,
    ) -> None:
        self._swarm = swarm
        self._specs = specs
        self._essential = [command.label for command in commands if command.essential]
        self._console = Console(command.label for command in commands)
        self._ready_timeout = ready_timeout
        self._signals = 0
        # Not an Event: a signal handler that sets one deadlocks if it interrupts a wait on it.
        self._wake: queue.SimpleQueue[None] = queue.SimpleQueue()
        self._failed = False
        self._supervisor = Supervisor(
            commands,
            respawn=respawn,
            patience=patience,
            on_line=self._console.line,
            on_event=self._on_event,
        )

    def run(self) -> int:
        """Run until a signal arrives or all processes have exited; return the exit code."""
        numbers = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
        before = {number: signal.signal(number, self._on_signal) for number in numbers}
        try:
            with self._supervisor:
                network, robots = self._swarm.network, len(self._swarm.robots)
                warnings = middleware.warnings(network, len(self._specs), robots)
                for warning in (*warnings, *rule_warnings(self._swarm)):
                    self._console.say(warning, error=True)
                self._supervisor.start()
                self._say_ready()
                while not self._signals and not self._over():
                    with suppress(queue.Empty):
                        self._wake.get(timeout=_LOOK)
                self._end()
        finally:
            for number, handler in before.items():
                signal.signal(number, handler)
        return 1 if self._failed else 0

    def _on_signal(self, number: int, frame: object) -> None:
        self._signals += 1
        self._wake.put(None)

    def _on_event(self, event: ProcessEvent) -> None:
        wrong = event.kind in (
            ProcessEventKind.FAILED,
            ProcessEventKind.DIED,
            ProcessEventKind.STUCK,
        )
        self._failed |= wrong
        self._console.say(f'{event.label} {event.text}', error=wrong)
        self._wake.put(None)

    def _over(self) -> bool:
        states = self._supervisor.states()
        return self._all_ended() or any(states[label].phase in _OVER for label in self._essential)

    def _all_ended(self) -> bool:
        return all(state.phase in _OVER for state in self._supervisor.states().values())

    def _say_ready(self) -> None:
        if self._ready_timeout <= 0:
            return
        # Imported late: it takes half a second, during which the nodes can already start.
        from swarm_consensus.cli._support.readiness import wait_until_ready

        topics = {
            spec.robot: resolved('swarm_status', spec.namespace, self._swarm.topics)
            for spec in self._specs
            if spec.executable == CONSENSUS_NODE
        }
        answers = {
            spec.label: (
                resolved(
                    'detections' if spec.parameters.get('task') == 'detection' else 'belief',
                    spec.namespace,
                    self._swarm.topics,
                ),
                spec.full_name,
            )
            for spec in self._specs
            if spec.executable == INFERENCE_NODE
        }

        def ended(standing: ReadinessState) -> list[str]:
            """Return the awaited nodes that have exited permanently."""
            silent = [f'{robot}/{CONSENSUS_NODE}' for robot in standing.silent]
            states = self._supervisor.states()
            return [label for label in (*silent, *standing.loading) if states[label].phase in _OVER]

        def give_up(standing: ReadinessState) -> bool:
            waited_for = len(standing.loading) + len(standing.silent)
            in_vain = bool(standing.leader) and len(ended(standing)) == waited_for
            return bool(self._signals) or self._over() or in_vain

        said = ''

        def late(standing: ReadinessState) -> None:
            """Report the nodes that are not ready, whenever that changes."""
            nonlocal said
            why = self._why_late(standing, ended(standing))
            if why != said:
                said = why
                self._console.say(why, error=not why.startswith('no leader yet'))

        standing = wait_until_ready(topics, answers, self._ready_timeout, late, give_up)
        if self._signals:
            return
        if not standing.complete:
            if ended(standing):
                late(standing)
            return
        how = f'{standing.leader} leads'
        if not standing.leader:
            asked = members_command(self._swarm, self._swarm.robots[0])
            command = f'{asked} --add {" ".join(standing.guests)}'
            how = f'as guests; to let them into the log: {command}'
        heard = f'{len(standing.heard)} of {len(topics)} robots'
        self._console.say(f'ready after {standing.elapsed:.1f} s: {heard}, {how}')

    def _why_late(self, standing: ReadinessState, gone: Sequence[str]) -> str:
        """Describe which nodes are not ready, and why."""
        heard = f'{len(standing.heard)} of {len(standing.heard + standing.silent)} robots heard'
        if gone:
            have = 'has' if len(gone) == 1 else 'have'
            return f'not ready: {", ".join(gone)} {have} ended, for the reason above'
        if standing.silent:
            return f'not all ready: {heard}, silent: {", ".join(standing.silent)}'
        if standing.astray:
            astray = ', '.join(standing.astray)
            return (
                f'not all ready: the others have a leader, but not {astray}, for the reason above'
            )
        if standing.loading and standing.leader:
            return f'not all ready: no model loaded yet at {", ".join(standing.loading)}'
        where = 'the others run elsewhere?'
        if any(spec.parameters.get('radio') for spec in self._specs):
            where = 'some are out of reach of the others?'
        return f'no leader yet: {heard}, {where}'

    def _end(self) -> None:
        """Stop all processes; a second signal kills them."""
        if self._all_ended():
            self._console.say('nothing is left to run')
            return
        self._console.say('ending all')
        seen = self._signals
        ending = threading.Thread(target=self._supervisor.stop)
        ending.start()
        while ending.is_alive():
            ending.join(0.1)
            if self._signals > seen:
                seen = self._signals
                self._console.say('killing what is left')
                self._supervisor.kill()
        self._console.say('all ended')
