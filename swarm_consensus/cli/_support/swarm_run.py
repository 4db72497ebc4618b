"""
Runs a plan: supervises its processes, prints their output and reports their readiness.

This module stays loaded for as long as the robot runs, so it must not import ROS, numpy or the
settings.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
import queue
import signal
import threading
import time

import msgspec

from swarm_consensus.cli._support.console import Console, DemoConsole, JsonConsole, Level
from swarm_consensus.cli._support.run_plan import READINESS, STATE_PREFIX, ReadinessState, RunPlan
from swarm_consensus.core.ros.processes.log_file import LogFile
from swarm_consensus.core.ros.processes.notify import ServiceManager
from swarm_consensus.core.ros.processes.supervision import (
    EXIT_CONFIGURATION,
    FINAL_EVENTS,
    Patience,
    ProcessEvent,
    ProcessEventKind,
    Respawn,
)
from swarm_consensus.core.ros.processes.supervisor import Supervisor

READY_TIMEOUT_S = 30.0
STOP_TIMEOUT_S = Patience().before_kill
_LOOK = 1.0  # s
# systemd advises two notifications in each watchdog interval; more leave room for a slow disk.
_WATCHDOG_NOTIFICATIONS = 10
_EVENT_LEVELS: dict[ProcessEventKind, Level] = {
    ProcessEventKind.RESTARTING: 'warn',
    ProcessEventKind.FAILED: 'error',
    ProcessEventKind.DIED: 'error',
    ProcessEventKind.STUCK: 'error',
}


class SwarmRun:
    """
    One run of a swarm.

    :param log_format: one of `LOG_FORMATS`.
    :param respawn: whether to restart nodes that die.
    :param fail_fast: whether to end when no consensus_node is left.
    :param ready_timeout: seconds to wait for all robots to follow a leader and load their models
        before reporting those that are not ready; 0 skips the wait.
    :param stop_timeout: seconds that a node may take to exit before it is killed.
    :param demo: label of the only program whose output is printed, unless the run fails.
    """

    def __init__(
        self,
        plan: RunPlan,
        *,
        log_format: str,
        respawn: bool = True,
        fail_fast: bool = False,
        ready_timeout: float = READY_TIMEOUT_S,
        stop_timeout: float = STOP_TIMEOUT_S,
        demo: str = '',
    ) -> None:
        self._plan = plan
        labels = [label for command in plan.commands for label in command.labels]
        file = LogFile(plan.swarm, plan.log_name)
        self._console = Console(labels, times=log_format == 'text', file=file)
        if demo:
            self._console = DemoConsole(labels, demo, file=file)
        elif log_format == 'json':
            self._console = JsonConsole(file=file)
        self._fail_fast = fail_fast
        self._manager = ServiceManager()
        self._notified_ready = False
        self._watchdog_due_s = 0.0
        # Why each node is not running; '' if it is.
        self._down = dict.fromkeys(labels, 'is starting')
        # The nodes and programs that have exited and will not be restarted.
        self._ended: set[str] = set()
        self._readiness: ReadinessState | None = None
        self._ready_timeout = ready_timeout
        self._signals = 0
        # The systemd unit sends SIGHUP for a restart, through which voters keep their votes.
        self._is_restart = False
        # Not an Event: a signal handler that sets one deadlocks if it interrupts a wait on it.
        self._wake: queue.SimpleQueue[None] = queue.SimpleQueue()
        self._failed = False
        self._supervisor = Supervisor(
            [*plan.commands, plan.readiness] if ready_timeout > 0 else plan.commands,
            respawn=Respawn() if respawn else None,
            patience=Patience.lasting(stop_timeout),
            on_line=self._on_line,
            on_event=self._on_event,
        )

    def run(self) -> int:
        """Run until a signal arrives or all processes have exited; return the exit code."""
        numbers = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
        before = {number: signal.signal(number, self._on_signal) for number in numbers}
        try:
            with self._supervisor:
                for warning in self._plan.warnings:
                    self._console.say(warning, 'warn')
                self._supervisor.start()
                self._say_ready()
                while not self._signals and not self._over():
                    self._sleep()
                gave_up = self._gave_up()
                self._end()
                states = self._supervisor.states()
        finally:
            self._console.flush()
            for number, handler in before.items():
                signal.signal(number, handler)
        if self._failed:
            self._console.failed()
        codes = {states[label].exit_code for label in self._plan.consensus.values()}
        misconfigured = gave_up and codes == {EXIT_CONFIGURATION}
        return EXIT_CONFIGURATION if misconfigured else int(self._failed)

    def _sleep(self) -> None:
        self._notify_watchdog()
        with suppress(queue.Empty):
            self._wake.get(timeout=_LOOK)

    def _notify_watchdog(self) -> None:
        """Report to systemd that this thread and that of the supervisor still work."""
        watchdog_s = self._manager.watchdog_s
        if watchdog_s and time.monotonic() >= self._watchdog_due_s:
            self._supervisor.ping()
            self._notify('WATCHDOG')
            self._watchdog_due_s = time.monotonic() + watchdog_s / _WATCHDOG_NOTIFICATIONS

    def _on_signal(self, number: int, frame: object) -> None:
        self._is_restart = number == signal.SIGHUP
        self._signals += 1
        self._wake.put(None)

    def _on_line(self, label: str, text: str) -> None:
        if label != READINESS:
            self._console.line(label, text)
        elif text.startswith(STATE_PREFIX):
            state = text.removeprefix(STATE_PREFIX)
            self._readiness = msgspec.json.decode(state, type=ReadinessState)
            self._wake.put(None)
        else:
            self._console.say(f'{label}: {text}', 'warn')

    def _on_event(self, event: ProcessEvent) -> None:
        level = _EVENT_LEVELS.get(event.kind, 'info')
        self._failed |= level == 'error'
        if event.label != READINESS or level != 'info':
            self._console.say(f'{event.label} {event.text}', level, event.label)
        if event.label != READINESS:
            self._down[event.label] = '' if event.kind is ProcessEventKind.STARTED else event.text
            # The status names no leader or quorum, because nothing here keeps watching them.
            down = [f'{label} {why}' for label, why in self._down.items() if why]
            running = f'{len(self._down) - len(down)} of {len(self._down)} nodes run'
            self._notify('STATUS', '; '.join([running, *down]))
        if event.kind in FINAL_EVENTS:
            self._ended.add(event.label)
        else:
            self._ended.discard(event.label)
        self._wake.put(None)

    def _notify(self, name: str, text: str = '1') -> None:
        try:
            self._manager.notify(name, text)
        except OSError as error:
            self._console.say(f'{name} cannot be sent to NOTIFY_SOCKET: {error}', 'warn')

    def _notify_ready(self, readiness: ReadinessState) -> None:
        """
        Report readiness once each consensus_node that can run has published its status.

        This waits for neither a quorum nor a model. systemd kills a service that is not ready in
        time, and a robot that boots alone must stay up until the others come.
        """
        if self._notified_ready or not readiness.heard:
            return
        if all(self._plan.consensus[robot] in self._ended for robot in readiness.silent):
            self._notified_ready = True
            self._notify('READY')

    def _gave_up(self) -> bool:
        return self._fail_fast and self._ended.issuperset(self._plan.consensus.values())

    def _over(self) -> bool:
        essential_ended = any(x.essential and x.label in self._ended for x in self._plan.commands)
        return essential_ended or self._all_ended() or self._gave_up()

    def _all_ended(self) -> bool:
        return all(command.label in self._ended for command in self._plan.commands)

    def _say_ready(self) -> None:
        if self._ready_timeout <= 0:
            self._notify('READY')
            return
        began = time.monotonic()
        readiness = self._await_readiness()
        if readiness is None:
            return
        how = f'{readiness.leader} leads'
        if not readiness.leader:
            command = f'{self._plan.members_command} --add {" ".join(readiness.guests)}'
            how = f'as guests; to add them to the log: {command}'
        heard = f'{len(readiness.heard)} of {len(self._plan.consensus)} robots'
        self._console.say(f'ready after {time.monotonic() - began:.1f} s: {heard}, {how}')

    def _await_readiness(self) -> ReadinessState | None:
        """Return the complete readiness, or None if it will not come; report what is late."""
        said = ''
        late_at = None
        while not self._signals and not self._gave_up():
            # Read these first: the check prints its last state before it ends.
            check_ended = READINESS in self._ended
            over = self._over()
            if (readiness := self._readiness) is not None:
                self._notify_ready(readiness)
                if readiness.complete:
                    return readiness
                awaited = [*(self._plan.consensus[x] for x in readiness.silent), *readiness.loading]
                gone = [label for label in awaited if label in self._ended]
                in_vain = bool(readiness.leader) and gone == awaited
                late_at = late_at or time.monotonic() + self._ready_timeout
                if time.monotonic() > late_at or (gone and (in_vain or over)):
                    late_at += self._ready_timeout
                    why, level = self._why_late(readiness, gone)
                    if why != said:
                        said = why
                        self._console.say(why, level)
                if in_vain:
                    self._supervisor.stop([READINESS])
                    break
            if check_ended or over:
                break
            self._sleep()
        return None

    def _why_late(self, readiness: ReadinessState, gone: Sequence[str]) -> tuple[str, Level]:
        """Describe which nodes are not ready and why, with the level of that message."""
        heard = f'{len(readiness.heard)} of {len(readiness.heard + readiness.silent)} robots heard'
        if gone:
            have = 'has' if len(gone) == 1 else 'have'
            return f'not ready: {", ".join(gone)} {have} ended, for the reason above', 'error'
        if readiness.silent:
            return f'not all ready: {heard}, silent: {", ".join(readiness.silent)}', 'error'
        if readiness.astray:
            astray = ', '.join(readiness.astray)
            why = f'the others have a leader, but not {astray}, for the reason above'
            return f'not all ready: {why}', 'error'
        if readiness.loading and readiness.leader:
            return f'not all ready: no model loaded yet at {", ".join(readiness.loading)}', 'error'
        where = 'do the others run on other machines?'
        if self._plan.radio:
            where = 'are some robots unreachable?'
        return f'no leader yet: {heard}, {where}', 'warn'

    def _end(self) -> None:
        """Stop all processes; a second signal kills them."""
        self._notify('STOPPING')
        if self._all_ended():
            self._console.say('nothing is left to run')
            return
        self._console.say('ending all')
        seen = self._signals
        restarting = list(self._plan.consensus.values()) if self._is_restart else []
        ending = threading.Thread(target=self._supervisor.stop, kwargs={'restarting': restarting})
        ending.start()
        while ending.is_alive():
            ending.join(0.1)
            if self._signals > seen:
                seen = self._signals
                self._console.say('killing the remaining processes')
                self._supervisor.kill()
        self._console.say('all ended')
