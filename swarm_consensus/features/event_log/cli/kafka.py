"""Parsing of the user's Kafka address and settings file."""

from __future__ import annotations

from pathlib import Path
import re

from swarm_consensus.core.cli.input import SETTINGS_FILE, read_file

_ADDRESS = re.compile(r'kafka://(?P<servers>[^/@\s]+)/(?P<topic>[A-Za-z0-9._-]{1,249})')
_QUOTED = re.compile(r"""(?P<value>"[^"]*"|'[^']*')\s*(#.*)?""")
# A '#' inside a word does not start a comment, since passwords may contain one.
_COMMENT = re.compile(r'\s+#.*|^#(\s.*)?$')


def kafka_target(address: str, file: Path | None) -> tuple[dict[str, str], str]:
    """
    Return the librdkafka settings and the topic.

    :param file: file of `name=value` lines, which keeps passwords off the command line.
    :raises ValueError: the address or file is invalid; the message says how to fix it.
    """
    found = _ADDRESS.fullmatch(address)
    if found is None:
        raise ValueError(
            'give a file, or kafka://HOST:PORT/TOPIC with a topic of letters, digits and ._-'
        )
    settings = {} if file is None else _settings(file)
    return settings | {'bootstrap.servers': found['servers']}, found['topic']


def _settings(file: Path) -> dict[str, str]:
    try:
        lines = read_file(file, SETTINGS_FILE).decode('utf-8-sig').splitlines()
    except UnicodeError:
        raise ValueError(f'{file}: no text in UTF-8') from None
    settings = {}
    for number, line in enumerate(map(str.strip, lines), start=1):
        if line and not line.startswith(('#', ';', '!')):
            name, equals, value = line.partition('=')
            if not equals:
                raise ValueError(f'{file}:{number}: write name=value')
            settings[name.strip()] = _value(value.strip(), f'{file}:{number}')
    return settings


def _value(text: str, where: str) -> str:
    """Return a value without its quotes and comment. Errors omit it, as it may be a password."""
    if not text.startswith(('"', "'")):
        return _COMMENT.sub('', text)
    quoted = _QUOTED.fullmatch(text)
    if quoted is None:
        raise ValueError(
            f'{where}: the value must end with the quote that it begins with; if it contains '
            'a quote, enclose it in the other kind'
        )
    return quoted['value'][1:-1]
