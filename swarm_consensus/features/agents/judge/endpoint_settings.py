"""Validation of a language model's endpoint settings; errors never reveal an API key."""

from __future__ import annotations

from collections.abc import Mapping
import json
import os
from pathlib import Path
import re
from typing import Any
from urllib.parse import urlsplit, urlunsplit

from swarm_consensus.core.base.typed_text import NotUtf8Error, decode_text
from swarm_consensus.core.settings.problems import MachineError

CHAT = '/chat/completions'
# Request fields that the node sets itself and the user cannot override.
OWN_FIELDS = ('messages', 'stream', 'n')
_VARIABLE = re.compile(r'[A-Za-z_]\w*', re.ASCII)


def chat_url(endpoint: str) -> str:
    """
    Return the chat completions URL of an OpenAI-compatible API.

    :param endpoint: base URL such as `http://127.0.0.1:8080/v1`; the path defaults to `/v1`.
    :raises ValueError: the URL is invalid; the message omits it, since it may contain a password.
    """
    try:
        parts = urlsplit(endpoint)
        port = parts.port
    except ValueError:
        port = 0
    if port == 0 or parts.scheme not in ('http', 'https') or not parts.hostname:
        raise ValueError('must be a URL such as http://127.0.0.1:8080/v1')
    if '@' in parts.netloc:
        raise ValueError('must have no user and password; give a key by key_variable or key_file')
    if not (endpoint.isascii() and endpoint.isprintable()) or ' ' in endpoint:
        raise ValueError('must have only ASCII characters, without spaces')
    path = parts.path.rstrip('/') or '/v1'
    if not path.endswith(CHAT):
        path += CHAT
    return urlunsplit((parts.scheme, parts.netloc, path, parts.query, ''))


def request_fields(text: str) -> dict[str, Any]:
    """
    Parse the user's additional request fields.

    :param text: a JSON object, or '' for no fields.
    :raises ValueError: the text is not a JSON object, or contains a field that the node sets.
    """
    try:
        fields = json.loads(text or '{}')
    except (ValueError, RecursionError):
        fields = None
    if not isinstance(fields, dict):
        raise ValueError('must be a JSON object, such as \'{"max_tokens": 4000}\'')
    for name in OWN_FIELDS:
        if name in fields:
            raise ValueError(f'must not have "{name}", which agent_node sets itself')
    return fields


def variable_problem(name: str) -> str:
    """Return why an environment variable name is invalid, or '' if it is valid."""
    if not name or _VARIABLE.fullmatch(name):
        return ''
    return 'must be the name of an environment variable, not the key itself'


def read_key(variable: str, file: str, environment: Mapping[str, str] = os.environ) -> str:
    """
    Return the API key, or '' if none is configured.

    :param variable: name of an environment variable; '' to use `file`.
    :param file: path of a key file, or ''.
    :raises ValueError: both are given.
    :raises MachineError: the key is missing or invalid.
    """
    if variable and file:
        raise ValueError('key_variable and key_file are both set: leave one of them out')
    if not (variable or file):
        return ''
    parameter = 'key_file' if file else 'key_variable'
    where = 'key_file' if file else 'the environment variable that key_variable names'
    try:
        key = decode_text(Path(file).read_bytes(), file) if file else environment.get(variable, '')
    except NotUtf8Error as error:
        raise MachineError(f'key_file {error}', parameter) from None
    except OSError:
        raise MachineError('key_file cannot be read', parameter) from None
    key = key.strip()
    if not key:
        raise MachineError(f'{where} is empty: it must have the API key', parameter)
    if not key.isascii() or not key.isprintable() or ' ' in key:
        raise MachineError(f'{where} must contain only the API key', parameter)
    return key
