"""Validation of a language model's endpoint settings; errors never reveal an API key."""

from __future__ import annotations

import json
import re
from typing import Any
from urllib.parse import urlsplit, urlunsplit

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
