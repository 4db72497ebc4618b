"""Reads single keys from the terminal."""

from __future__ import annotations

import codecs
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
import os
import re
import select
import sys
import termios
import time

_NAMES = {
    '\t': 'tab',
    '\n': 'enter',
    '\r': 'enter',
    '\x08': 'backspace',
    '\x7f': 'backspace',
    '\x1b': 'escape',
}
# Escape sequences without their first two characters; xterm, tmux and rxvt differ in some.
_SEQUENCES = {
    'A': 'up',
    'B': 'down',
    '5~': 'page up',
    '6~': 'page down',
    **dict.fromkeys(('H', '1~', '7~'), 'home'),
    **dict.fromkeys(('F', '4~', '8~'), 'end'),
}
_KEY = re.compile(r'\x1b[\[O]([0-?]*[ -/]*[@-~])|.', re.DOTALL)
_UNFINISHED = re.compile(r'\x1b([\[O][0-?]*)?\Z')
# The time to wait for the rest of an escape sequence, before it counts as the escape key.
_ESCAPE_S = 0.05
# Positions in the list that `termios.tcgetattr` returns.
_LOCAL_FLAGS = 3
_CONTROL_CHARACTERS = 6


def parse_keys(text: str) -> list[str]:
    """Return the printable characters and the names of known keys in the input of a terminal."""
    keys = (
        _SEQUENCES.get(found[1], '') if found[1] else _NAMES.get(found[0], found[0])
        for found in _KEY.finditer(text)
    )
    return [key for key in keys if key and key.isprintable()]


@contextmanager
def keyboard() -> Iterator[Callable[[float], list[str]]]:
    """
    Switch off echo and line editing, and yield a function that waits some seconds for keys.

    It raises `EOFError` when the terminal is closed. If the standard input is no terminal, or the
    process runs in the background, it only waits.
    """
    if not _owns_terminal():
        yield _no_keys
        return
    descriptor = sys.stdin.fileno()
    decoder = codecs.getincrementaldecoder(sys.stdin.encoding)('ignore')

    def read(timeout_s: float) -> list[str]:
        text = ''
        while select.select([descriptor], [], [], timeout_s)[0]:
            if not (data := os.read(descriptor, 1024)):
                raise EOFError
            text += decoder.decode(data)
            if not _UNFINISHED.search(text):
                break
            timeout_s = _ESCAPE_S
        return parse_keys(text)

    before = termios.tcgetattr(descriptor)
    mode = termios.tcgetattr(descriptor)
    characters = mode[_CONTROL_CHARACTERS]
    mode[_LOCAL_FLAGS] &= ~(termios.ECHO | termios.ICANON)
    characters[termios.VMIN] = 1
    characters[termios.VTIME] = 0
    # Ctrl-Z and Ctrl-\ would leave the terminal in this mode.
    characters[termios.VSUSP] = 0
    characters[termios.VQUIT] = 0
    try:
        termios.tcsetattr(descriptor, termios.TCSANOW, mode)
        yield read
    finally:
        # A closed terminal cannot be restored.
        with suppress(termios.error):
            termios.tcsetattr(descriptor, termios.TCSAFLUSH, before)


def _no_keys(timeout_s: float) -> list[str]:
    time.sleep(timeout_s)
    return []


def _owns_terminal() -> bool:
    if sys.stdin is None or not sys.stdin.isatty():
        return False
    try:
        return os.tcgetpgrp(sys.stdin.fileno()) == os.getpgrp()
    except OSError:
        # It is not the controlling terminal, so job control does not apply.
        return True
