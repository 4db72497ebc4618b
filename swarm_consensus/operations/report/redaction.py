"""
Removes secrets from the texts of a report.

A secret is found by its form, such as the password of a URL, or by its value if this machine has
it in a key file or an environment variable.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
import os
from pathlib import Path
import re
from typing import Any
from urllib.parse import unquote

from swarm_consensus.core.radio.keys.key_files import KEY_SUFFIX
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_paths import resolve

REMOVED = '[removed]'
# A shorter value would also match ordinary words and numbers.
SECRET_CHARACTERS_MIN = 6
_FILE_BYTES_MAX = 1_000_000
_NAMES = r'token|secret|password|passwd|passphrase|credentials?|api[_-]?key|access[_-]?key'
_KEYS = r'signing_key|coin_share|"key(?=")'
_SECRET_VARIABLE = re.compile(rf'(?:{_NAMES}|(?:^|_)key)(?:_|$)', re.IGNORECASE)
# A public key is no secret, but a signing key that was pasted there by mistake is. An area that is
# private must not be published either.
_SECRET_FIELD = re.compile(rf'(?:{_NAMES}|^key|private_area)$', re.IGNORECASE)
_URL_USER = re.compile(r'(?<=://)[^\s/]+(?=@)')
# Each pattern keeps its first group. A setting such as `$token` is a placeholder.
_FORMS = tuple(
    re.compile(pattern, re.IGNORECASE)
    for pattern in (
        r'()-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]*?(?:-----END [A-Z ]*PRIVATE KEY-----|\Z)',
        r'(://)[^\s/]+(?=@)',
        r'(://[^\s?#]{1,2000}[?#])[^\s"\'<>`]+',
        r'(\bbearer +|\bauthorization["\']?: *["\']?basic +)[\w.~+/=-]+',
        rf'((?:{_NAMES}|{_KEYS})["\']? *[=:] *)(?:"[^"\n]*"|\'[^\'\n]*\'|[^\s$]\S*)',
        r'()\b(?:sk-|hf_|gh[pousr]_)[\w-]{16,}',
    )
)


class Redactor:
    """:param secrets: values to remove wherever they appear."""

    def __init__(self, secrets: Iterable[str]) -> None:
        long = {each for each in secrets if len(each) >= SECRET_CHARACTERS_MIN}
        # Longest first, since one may contain another.
        self._secrets = sorted(long, key=len, reverse=True)

    def text(self, text: str) -> str:
        """Return a text without secrets."""
        for form in _FORMS:
            text = form.sub(rf'\1{REMOVED}', text)
        for secret in self._secrets:
            text = text.replace(secret, REMOVED)
        return text

    def data(self, data: Any) -> Any:
        """Return JSON data without secrets."""
        if isinstance(data, Mapping):
            return {
                self.text(str(key)): REMOVED if _SECRET_FIELD.search(str(key)) else self.data(each)
                for key, each in data.items()
            }
        if isinstance(data, list | tuple):
            return [self.data(each) for each in data]
        return self.text(data) if isinstance(data, str) else data


def known_secrets(swarm: Swarm | None, settings: Any, environ: Mapping[str, str]) -> Iterator[str]:
    """
    Yield the secrets that this machine has.

    :param settings: the content of the swarm.yaml as plain data.
    """
    yield from (each for name, each in environ.items() if _SECRET_VARIABLE.search(name))
    if swarm is None:
        return
    for key, text in _fields(settings):
        if key == 'key_variable':
            yield environ.get(text, '')
            if not re.fullmatch(r'[A-Z][A-Z0-9_]*', text):
                yield text  # probably the key itself
        elif key == 'key_file':
            # The path may name a variable or a package that only the robot has.
            with suppress(ValueError):
                yield from _find_in_file(rb'[!-~]+', resolve(text, swarm.file.parent))
        for user in _URL_USER.findall(text):
            yield from (user.rpartition(':')[2], unquote(user.rpartition(':')[2]))
    for folder in filter(None, (swarm.keys_folder, swarm.network.certificates)):
        for path in Path(folder).glob(f'*{KEY_SUFFIX}'):
            yield from _find_in_file(rb'[A-Za-z0-9+/=]{32,}', path)


def _fields(data: Any, key: str = '') -> Iterator[tuple[str, str]]:
    """Yield each text of plain data with the key above it."""
    if isinstance(data, dict):
        for name, each in data.items():
            yield from _fields(each, name)
    elif isinstance(data, list):
        for each in data:
            yield from _fields(each, key)
    elif isinstance(data, str):
        yield key, data


def _find_in_file(pattern: bytes, path: str | Path) -> list[str]:
    """Return the matches of an ASCII pattern, even in a damaged file; none in an unreadable one."""
    if not (os.path.isfile(path) and os.access(path, os.R_OK)):
        return []
    with open(path, 'rb') as file:
        return [each.decode() for each in re.findall(pattern, file.read(_FILE_BYTES_MAX))]
