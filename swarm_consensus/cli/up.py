"""Start the robots of a swarm.yaml as processes, and restart nodes that die."""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
import math
import os
from pathlib import Path
import queue
import signal
import sys
import tempfile
import threading
from typing import TYPE_CHECKING

from swarm_consensus.cli._support.console import (
    LOG_FORMATS,
    Console,
    JsonConsole,
    Level,
    log_variables,
)
from swarm_consensus.cli._support.running import already_running
from swarm_consensus.cli._support.validation import require_valid
from swarm_consensus.core.cli.arguments import file_name, seconds
from swarm_consensus.core.graph.name import CONSENSUS_NODE
from swarm_consensus.core.graph.renaming import resolved
from swarm_consensus.core.processes.child_process import ProcessCommand
from swarm_consensus.core.processes.log_file import LogFile
from swarm_consensus.core.processes.node_commands import node_commands
from swarm_consensus.core.processes.node_spec import NodeSpec
from swarm_consensus.core.processes.notify import ServiceManager
from swarm_consensus.core.processes.supervision import (
    EXIT_CONFIGURATION,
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
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.inference.manifest import INFERENCE_NODE
from swarm_consensus.operations.file_findings import start_warnings
from swarm_consensus.views.view_spec import compose_view

if TYPE_CHECKING:
    from swarm_consensus.cli._support.readiness import ReadinessState

GROUP = 'set up'

LOG_LEVELS = ('debug', 'info', 'warn', 'error', 'fatal')
READY_TIMEOUT_S = 30.0
STOP_TIMEOUT_S = Patience().before_kill
_LOOK = 1.0  # s
_OVER = (Phase.DOWN, Phase.ENDED, Phase.FAILED)
_EVENT_LEVELS: dict[ProcessEventKind, Level] = {
    ProcessEventKind.RESTARTING: 'warn',
    ProcessEventKind.FAILED: 'error',
    ProcessEventKind.DIED: 'error',
    ProcessEventKind.STUCK: 'error',
}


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
    add_log_arguments(parser)
    parser.add_argument(
        '--respawn',
        action=argparse.BooleanOptionalAction,
        default=True,
        help='restart nodes that die, after at most 10 s (default: yes)',
    )
    parser.add_argument(
        '--fail-fast',
        action='store_true',
        help='end all nodes when no consensus_node is left; the exit code is 2 if a restart would '
        'not help',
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


def add_log_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the options for the output of `run_nodes`."""
    parser.add_argument(
        '--log-level', choices=LOG_LEVELS, default='', help='log level of the nodes'
    )
    parser.add_argument(
        '--log-format',
        choices=LOG_FORMATS,
        default='text',
        help='lines with the time, one JSON object per line, or plain lines without the time '
        '(default: text)',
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
        log_format=arguments.log_format,
        respawn=arguments.respawn,
        fail_fast=arguments.fail_fast,
        ready_timeout=arguments.ready_timeout,
        stop_timeout=arguments.stop_timeout,
    )


def run_nodes(
    swarm: Swarm,
    specs: Sequence[NodeSpec],
    *,
    log_level: str = '',
    log_format: str = 'text',
    respawn: bool = True,
    fail_fast: bool = False,
    ready_timeout: float = READY_TIMEOUT_S,
    stop_timeout: float = STOP_TIMEOUT_S,
    programs: Sequence[ProcessCommand] = (),
) -> int:
    """
    Run nodes until a signal arrives or all have exited; return the exit code.

    :param log_level: log level of the nodes; '' uses the ROS default.
    :param log_format: one of `LOG_FORMATS`.
    :param respawn: whether to restart nodes that die.
    :param fail_fast: whether to end when no consensus_node is left.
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
            specs, Path(folder), log_level=log_level, environment=log_variables(log_format)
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
        file = LogFile(swarm.name, specs[0].robot or specs[0].name)
        labels = [command.label for command in commands]
        return _Run(
            swarm,
            specs,
            commands,
            JsonConsole(file=file)
            if log_format == 'json'
            else Console(labels, times=log_format == 'text', file=file),
            respawn=Respawn() if respawn else None,
            fail_fast=fail_fast,
            ready_timeout=ready_timeout,
            patience=Patience.lasting(stop_timeout),
        ).run()


def _names(joined: str | None) -> list[str] | None:
    return None if joined is None else [name.strip() for name in joined.split(',')]


class _Run:
    """One run of a swarm."""

    def __init__(
        self,
        swarm: Swarm,
        specs: Sequence[NodeSpec],
        commands: Sequence[ProcessCommand],
        console: Console,
        *,
        respawn: Respawn | None,
        fail_fast: bool,
        ready_timeout: float,
        patience: Patience,
    ) -> None:
        self._swarm = swarm
        self._specs = specs
        self._essential = [command.label for command in commands if command.essential]
        self._consensus = {
            spec.robot: spec.label for spec in specs if spec.executable == CONSENSUS_NODE
        }
        self._console = console
        self._fail_fast = fail_fast
        self._manager = ServiceManager()
        self._notified_ready = False
        # Why each node is not running; '' if it is.
        self._down = {command.label: 'is starting' for command in commands}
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
                for warning in start_warnings(self._swarm, len(self._specs)):
                    self._console.say(warning, 'warn')
                self._supervisor.start()
                self._say_ready()
                while not self._signals and not self._over():
                    with suppress(queue.Empty):
                        self._wake.get(timeout=_LOOK)
                misconfigured = self._gave_up() and all(
                    self._supervisor.states()[label].exit_code == EXIT_CONFIGURATION
                    for label in self._consensus.values()
                )
                self._end()
        finally:
            self._console.flush()
            for number, handler in before.items():
                signal.signal(number, handler)
        return EXIT_CONFIGURATION if misconfigured else int(self._failed)

    def _on_signal(self, number: int, frame: object) -> None:
        self._signals += 1
        self._wake.put(None)

    def _on_event(self, event: ProcessEvent) -> None:
        level = _EVENT_LEVELS.get(event.kind, 'info')
        self._failed |= level == 'error'
        self._console.say(f'{event.label} {event.text}', level, event.label)
        self._down[event.label] = '' if event.kind is ProcessEventKind.STARTED else event.text
        # The status names no leader or quorum, because nothing here keeps watching them.
        down = [f'{label} {why}' for label, why in self._down.items() if why]
        running = f'{len(self._down) - len(down)} of {len(self._down)} nodes run'
        self._notify('STATUS', '; '.join([running, *down]))
        self._wake.put(None)

    def _notify(self, name: str, text: str = '1') -> None:
        try:
            self._manager.notify(name, text)
        except OSError as error:
            self._console.say(f'{name} cannot be sent to NOTIFY_SOCKET: {error}', 'warn')

    def _notify_ready(self, standing: ReadinessState) -> None:
        """
        Report readiness once each consensus_node that can run has published its status.

        This waits for neither a quorum nor a model. systemd kills a service that is not ready in
        time, and a robot that boots alone must stay up until the others come.
        """
        if self._notified_ready or not standing.heard:
            return
        states = self._supervisor.states()
        if all(states[self._consensus[robot]].phase in _OVER for robot in standing.silent):
            self._notified_ready = True
            self._notify('READY')

    def _gave_up(self) -> bool:
        states = self._supervisor.states()
        return self._fail_fast and all(
            states[label].phase in _OVER for label in self._consensus.values()
        )

    def _over(self) -> bool:
        states = self._supervisor.states()
        essential_ended = any(states[label].phase in _OVER for label in self._essential)
        return essential_ended or self._all_ended() or self._gave_up()

    def _all_ended(self) -> bool:
        return all(state.phase in _OVER for state in self._supervisor.states().values())

    def _say_ready(self) -> None:
        if self._ready_timeout <= 0:
            self._notify('READY')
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
            silent = [self._consensus[robot] for robot in standing.silent]
            states = self._supervisor.states()
            return [label for label in (*silent, *standing.loading) if states[label].phase in _OVER]

        def give_up(standing: ReadinessState) -> bool:
            self._notify_ready(standing)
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
                self._console.say(why, 'warn' if why.startswith('no leader yet') else 'error')

        standing = wait_until_ready(topics, answers, self._ready_timeout, late, give_up)
        if self._signals or self._gave_up():
            return
        self._notify_ready(standing)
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
        self._notify('STOPPING')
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
