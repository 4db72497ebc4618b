"""Console output of `swarm up`: each line is prefixed with its node's coloured name."""

from __future__ import annotations

from collections.abc import Iterable
import os
import re
import sys
import threading
from typing import TextIO

from swarm_consensus.core.cli.printing import unescaped, without_controls

# Distinguishable on dark and light backgrounds; red is reserved for errors.
_COLORS = (36, 33, 35, 32, 34, 96, 93, 95, 92, 94)
_RED = 31
_BOLD = 1
# Loggers put a colour before a line and a reset after it. Codes in between come from data.
_LOG_STYLES = re.compile(r'^(?:\x1b\[[\d;]*m)+|\x1b\[0?m$')
_LOG_COLOR = re.compile(r'(?:\x1b\[0m)?\x1b\[(?:[01];)?([39][1-6])m')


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
