"""Token-based authorization of dashboard requests."""

from __future__ import annotations

import hmac
import os
from pathlib import Path
import secrets
import stat

from swarm_consensus.core.settings.size_limits import SizeLimit

# For scale: 100 guesses per second for a year cover only 2**32 tokens.
TOKEN_CHARACTERS_MIN = 16
_TOKEN_FILE = SizeLimit(1_000_000, 'characters')
_SCHEME = 'Bearer '


class AccessError(ValueError):
    """The token is invalid or not kept secret; the message suggests a fix."""


class Access:
    """
    Token verifier.

    :param token: the secret token; '' makes the dashboard read-only.
    :raises AccessError: the token is too short.
    """

    def __init__(self, token: str = '') -> None:
        if token and len(token) < TOKEN_CHARACTERS_MIN:
            raise AccessError(
                f'the token has {len(token)} characters, give it {TOKEN_CHARACTERS_MIN} or more'
            )
        self._token = token.encode()

    @property
    def read_only(self) -> bool:
        """Return whether no token is configured."""
        return not self._token

    def allows(self, authorization: str) -> bool:
        """
        Return whether an Authorization header value contains the token.

        The comparison takes constant time for tokens of the correct length.
        """
        if self.read_only or not authorization.startswith(_SCHEME):
            return False
        given = authorization[len(_SCHEME) :].encode(errors='surrogateescape')
        return hmac.compare_digest(given, self._token)


def token_from(path: Path) -> str:
    """
    Return the token in a file, creating the file with a new token if it is missing.

    :raises AccessError: others may read it, it is too large, or there is no token in it.
    :raises OSError: the file cannot be read or created.
    """
    try:
        descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    except FileExistsError:
        pass
    else:
        with open(descriptor, 'w', encoding='ascii') as file:
            file.write(f'{secrets.token_urlsafe(32)}\n')
    with open(path, encoding='utf-8') as file:
        if os.fstat(file.fileno()).st_mode & (stat.S_IRWXG | stat.S_IRWXO):
            raise AccessError(f'{path}: others may read it; chmod 600 {path}')
        try:
            text = file.read(_TOKEN_FILE.maximum + 1)
        except UnicodeDecodeError:
            raise AccessError(f'{path}: the token file is not a text file') from None
    if len(text) > _TOKEN_FILE.maximum:
        raise AccessError(_TOKEN_FILE.exceeded(str(path), None))
    token = text.strip()
    if not token:
        raise AccessError(f'{path}: it contains no token; remove it to generate a new one')
    return token
