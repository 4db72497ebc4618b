"""Terminal-safe output of arbitrary names, keys and reasons."""

from __future__ import annotations

import codecs
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
import io
import json
import re
import sys
from typing import Any, TextIO, cast

# Control characters except bell, tab and newline, and overrides of the writing direction.
_CONTROLS = re.compile('[\x00-\x06\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]')


def escape_unencodable() -> None:
    """
    Print characters that the terminal cannot encode as escapes such as `\\xe9`.

    By default, such a character would abort the command in the middle of a list.
    """
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors='backslashreplace')


def escaped(text: str, kept: str = '') -> str:
    """
    Escape characters that move the cursor, set colours, change the text direction or are invisible.

    :param kept: characters to leave unescaped.
    """
    return ''.join(
        char if char.isprintable() or char in kept else char.encode('unicode_escape').decode()
        for char in text
    )


def without_controls(text: str) -> str:
    """Escape terminal control characters, but keep line breaks and spaces."""
    return _CONTROLS.sub(lambda match: escaped(match[0]), text)


class _EscapingStream:
    """A text stream that applies `without_controls` to everything written to it."""

    def __init__(self, stream: TextIO) -> None:
        # rich looks for this attribute and writes its colour and cursor codes to it directly.
        self.rich_proxied_file = unescaped(stream)

    def write(self, text: str) -> int:
        self.rich_proxied_file.write(without_controls(text))
        return len(text)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.rich_proxied_file, name)


def unescaped(stream: TextIO) -> TextIO:
    """Return the stream wrapped by `escaped_output`, for code that writes its own colours."""
    return stream.rich_proxied_file if isinstance(stream, _EscapingStream) else stream


@contextmanager
def escaped_output() -> Iterator[None]:
    """Keep escape codes out of everything that is printed to stdout and stderr."""
    stdout = cast(TextIO, _EscapingStream(sys.stdout))
    stderr = cast(TextIO, _EscapingStream(sys.stderr))
    with redirect_stdout(stdout), redirect_stderr(stderr):
        yield


def print_bytes(value: bytes) -> None:
    """Write a stored value: unchanged into a pipe or file, as escaped text to a terminal."""
    if sys.stdout.isatty():
        print(without_controls(value.decode(errors='backslashreplace')))
    else:
        sys.stdout.buffer.write(value)
        sys.stdout.buffer.flush()


def print_json(text: str) -> None:
    """Print the result of `json_text`, as ASCII where the output's encoding is not UTF-8."""
    if codecs.lookup(sys.stdout.encoding or 'utf-8').name != 'utf-8':
        text = re.sub(r'[^\x00-~]+', lambda match: json.dumps(match[0])[1:-1], text)
    print(text, flush=True)
