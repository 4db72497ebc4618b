"""The output of `swarm up`: the lines of the nodes and its own messages, as text or JSON."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC, datetime
import json
import os
import re
import sys
import threading
from typing import Literal, TextIO

from swarm_consensus.core.base.reasons import CANNOT_START
from swarm_consensus.core.client.cli.printing import unescaped, without_controls
from swarm_consensus.core.ros.processes.log_file import LogFile

LOG_FORMATS = ('text', 'json', 'plain')

Level = Literal['info', 'warn', 'error']

_OWN = 'swarm'
# Distinguishable on dark and light backgrounds; red is reserved for errors.
_COLORS = (36, 33, 35, 32, 34, 96, 93, 95, 92, 94)
_LEVEL_COLORS = {'warn': 33, 'error': 31}
_BOLD = 1
# Loggers put a colour before a line and a reset after it. Codes in between come from data.
_LOG_STYLES = re.compile(r'^(?:\x1b\[[\d;]*m)+|\x1b\[0?m$')
_LOG_COLOR = re.compile(r'(?:\x1b\[0m)?\x1b\[(?:[01];)?([39][1-6])m')
_SEVERITY = re.compile(r'\[(DEBUG|INFO|WARN|ERROR|FATAL)\] ?')
_CRASH = re.compile(
    r'Traceback \(most| +\+ Exception Group Traceback|Exception in |Fatal Python|'
    + re.escape(CANNOT_START.format(reason=''))
)
# Python writes a traceback in several pieces, so a record waits for further lines.
_RECORD_WAIT_S = 0.2
# Lines that a demo keeps, to print them if it fails.
_HELD_MAX = 200


def log_variables(log_format: str) -> dict[str, str]:
    """Return the nodes' logging variables; the format omits the name, which we prefix."""
    parsed = log_format == 'json'
    wanted = {
        'RCUTILS_COLORIZED_OUTPUT': '1' if _wants_color(sys.stdout) and not parsed else '0',
        'RCUTILS_CONSOLE_OUTPUT_FORMAT': '[{severity}] {message}',
    }
    return {name: value for name, value in wanted.items() if parsed or name not in os.environ}


def _wants_color(stream: TextIO) -> bool:
    """Return whether a stream is a terminal and NO_COLOR is unset (no-color.org)."""
    return stream.isatty() and not os.environ.get('NO_COLOR')


def _utc_time() -> str:
    return datetime.now(UTC).isoformat(timespec='milliseconds').replace('+00:00', 'Z')


class Console:
    """
    Thread-safe printer of whole lines.

    :param labels: node names, `<robot>/<node>`; the nodes of one robot share a colour.
    :param times: whether lines begin with the local time.
    :param file: gets each line too, as text with the time in UTC.
    """

    def __init__(
        self,
        labels: Iterable[str],
        stream: TextIO | None = None,
        *,
        times: bool = False,
        file: LogFile | None = None,
    ) -> None:
        self._stream = unescaped(sys.stdout if stream is None else stream)
        self.color = _wants_color(self._stream)
        names = list(labels)
        self._width = max(len(name) for name in [*names, _OWN])
        robots = list(dict.fromkeys(name.partition('/')[0] for name in names))
        self._colors = {
            robot: _COLORS[number % len(_COLORS)] for number, robot in enumerate(robots)
        }
        self._times = times
        self._file = file
        self._file_failed = False
        self._lock = threading.RLock()

    def line(self, label: str, text: str) -> None:
        """Print a line of a node's output."""
        log_color = _LOG_COLOR.match(text)
        text = _LOG_STYLES.sub('', text)
        with self._lock:
            self._show_line(label, text, int(log_color[1]) if log_color else 0)
            self._keep(label, text)

    def say(self, text: str, level: Level = 'info', about: str = '') -> None:
        """
        Print a message from the `swarm` command itself.

        :param about: label of the node that the message concerns.
        """
        with self._lock:
            self._show_message(text, level, about)
            self._keep(_OWN, text)

    def flush(self) -> None:
        """Print the output that is held back."""

    def failed(self) -> None:
        """Print the output that is held back unless the run fails."""

    def _show_line(self, label: str, text: str, color: int) -> None:
        self._show(label, self._colors.get(label.partition('/')[0], _BOLD), text, color)

    def _show_message(self, text: str, level: Level, about: str) -> None:
        color = _LEVEL_COLORS.get(level, 0)
        self._show(_OWN, color or _BOLD, text, color)

    def _show(self, label: str, label_color: int, text: str, color: int) -> None:
        time = f'{datetime.now().isoformat(" ", "milliseconds")} ' if self._times else ''
        name = self._painted(label.ljust(self._width), label_color)
        self._print(f'{time}{name} | {self._painted(without_controls(text), color)}')

    def _painted(self, text: str, color: int) -> str:
        return f'\x1b[{color}m{text}\x1b[0m' if self.color and color else text

    def _print(self, text: str) -> None:
        try:
            print(text, file=self._stream, flush=True)
        except BrokenPipeError:
            # The reader closed the pipe; the swarm keeps running until a signal stops it.
            self._stream = open(os.devnull, 'w', encoding='utf-8')  # noqa: SIM115

    def _keep(self, label: str, text: str) -> None:
        if self._file is None:
            return
        try:
            self._file.write(f'{_utc_time()} {label} | {without_controls(text)}')
        except OSError as error:
            # A full disk must not stop the robots, nor double their output.
            if not self._file_failed:
                self._file_failed = True
                self._show_message(f'{self._file.path} misses lines: {error.strerror}', 'warn', '')


class DemoConsole(Console):
    """Prints the output of one program and the warnings of the run; the rest only on failure."""

    def __init__(self, labels: Iterable[str], program: str, *, file: LogFile | None) -> None:
        super().__init__(labels, file=file)
        self._program = program
        self._held: deque[tuple[str, str]] = deque(maxlen=_HELD_MAX)

    def failed(self) -> None:
        """Print the last lines of the nodes."""
        for label, text in self._held:
            super()._show_line(label, text, 0)

    def _show_line(self, label: str, text: str, color: int) -> None:
        if label == self._program:
            self._print(without_controls(text))
        else:
            self._held.append((label, text))

    def _show_message(self, text: str, level: Level, about: str) -> None:
        if level == 'info':
            self._held.append((_OWN, text))
        else:
            super()._show_message(text, level, about)


@dataclass(slots=True)
class _Record:
    time: str
    level: str
    lines: list[str]
    timer: threading.Timer | None = None

    def is_continued_by(self, text: str) -> bool:
        """Return whether a line belongs to this record, without lowering its level."""
        if _SEVERITY.match(text):
            return False
        if self.level in ('error', 'fatal'):
            return True
        return not _CRASH.match(text) and (self.level == 'warn' or not text[:1].strip())


class JsonConsole(Console):
    """Prints one JSON object per line. A traceback or a message of several lines is one object."""

    def __init__(self, stream: TextIO | None = None, *, file: LogFile | None = None) -> None:
        super().__init__((), stream, file=file)
        self._open: dict[str, _Record] = {}

    def flush(self) -> None:
        """Print the records that wait for further lines."""
        with self._lock:
            for label, record in list(self._open.items()):
                self._close(label, record)

    def _show_line(self, label: str, text: str, color: int) -> None:
        if record := self._open.get(label):
            if record.is_continued_by(text):
                record.lines.append(text)
                return
            self._close(label, record)
        if severity := _SEVERITY.match(text):
            level = severity[1].lower()
            text = text[severity.end() :]
        elif text.strip():
            level = 'error' if _CRASH.match(text) else 'unknown'
        else:
            return
        record = _Record(_utc_time(), level, [text])
        self._open[label] = record
        record.timer = threading.Timer(_RECORD_WAIT_S, self._close, (label, record))
        record.timer.start()

    def _show_message(self, text: str, level: Level, about: str) -> None:
        # The last output of a node comes before the report of its exit.
        if record := self._open.get(about):
            self._close(about, record)
        self._print_record(about or _OWN, _Record(_utc_time(), level, [text]))

    def _close(self, label: str, record: _Record) -> None:
        with self._lock:
            if self._open.get(label) is record:
                del self._open[label]
                assert record.timer is not None
                record.timer.cancel()
                self._print_record(label, record)

    def _print_record(self, label: str, record: _Record) -> None:
        robot, _, node = label.rpartition('/')
        fields = {
            'time': record.time,
            'level': record.level,
            'robot': robot or None,
            'node': node,
            'message': '\n'.join(record.lines).rstrip(),
        }
        self._print(json.dumps(fields))
