"""The tokens and the certificate of the dashboard and the HTTP API."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field
import hmac
import os
from pathlib import Path
import secrets
import ssl
import stat
import tempfile
from urllib.parse import quote

from swarm_consensus.core.base.typed_text import NotUtf8Error, decode_text
from swarm_consensus.core.radio.keys.rights import BUILT_IN_ROLES, OPERATOR
from swarm_consensus.core.settings.size_limits import SizeLimit
from swarm_consensus.views.http.settings import HttpSettings

# For scale: 100 guesses per second for a year cover only 2**32 tokens.
TOKEN_CHARACTERS_MIN = 16
_TOKEN_FILE = SizeLimit(1_000_000, 'characters')
_SCHEME = 'bearer'


class AccessError(ValueError):
    """The token is invalid or not kept secret; the message suggests a fix."""


@dataclass(frozen=True, eq=False)
class RoleToken:
    """A token, with the name and the rights of its role."""

    secret: str = field(repr=False)
    role: str = OPERATOR
    rights: tuple[str, ...] = BUILT_IN_ROLES[OPERATOR]


class Access:
    """
    Token verifier.

    :param token: the token of an operator; '' for none.
    :param role_tokens: further tokens. Only an operator's works outside /v1/.
    :raises AccessError: a token is too short, or is given twice.
    """

    def __init__(self, token: str = '', role_tokens: Iterable[RoleToken] = ()) -> None:
        self.tokens = [RoleToken(token), *role_tokens] if token else list(role_tokens)
        for each in self.tokens:
            if (length := len(each.secret)) < TOKEN_CHARACTERS_MIN:
                raise AccessError(
                    f'the token has {length} characters, give it {TOKEN_CHARACTERS_MIN} or more'
                )
        if len({each.secret for each in self.tokens}) < len(self.tokens):
            raise AccessError('duplicate token; give each role a file of its own')

    @property
    def read_only(self) -> bool:
        """Return whether no operator has a token."""
        return not any(each.role == OPERATOR for each in self.tokens)

    def token_in(self, authorization: str) -> RoleToken | None:
        """
        Return the token in the value of an Authorization header, or None if it has no valid one.

        The comparison takes constant time for tokens of the correct length.
        """
        scheme, _, secret = authorization.partition(' ')
        if scheme.lower() != _SCHEME:
            return None
        given = secret.lstrip(' ').encode(errors='surrogateescape')
        return next((x for x in self.tokens if hmac.compare_digest(given, x.secret.encode())), None)

    def allows(self, authorization: str) -> bool:
        """Return whether an Authorization header has the token of an operator."""
        token = self.token_in(authorization)
        return token is not None and token.role == OPERATOR


def new_token() -> str:
    """Return a random token."""
    return secrets.token_urlsafe(32)


def login_link(url: str, token: str) -> str:
    """Return a link that logs in. Browsers send a fragment to no server, not even as Referer."""
    return f'{url}#token={quote(token, errors="surrogateescape")}'


def read_role_tokens(settings: HttpSettings) -> list[RoleToken]:
    """Return the tokens that the settings name; the errors are those of `token_from`."""
    return [
        RoleToken(token_from(file), role, rights) for role, rights, file in settings.role_files()
    ]


def tls_context(settings: HttpSettings) -> ssl.SSLContext | None:
    """Return the context for the certificate, if any; raise AccessError if it is unusable."""
    if not settings.certificate:
        return None
    certificate = settings.path(settings.certificate)
    key = settings.path(settings.key)
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    try:
        context.load_cert_chain(certificate, key)
    except OSError as error:
        raise AccessError(f'cannot use {certificate} with {key}: {error}') from None
    return context


def token_from(path: Path) -> str:
    """
    Return the token in a file, creating the file with a new token if it is missing.

    :raises AccessError: others may read it, it is too large, or there is no token in it.
    :raises OSError: the file cannot be read or created.
    """
    if not path.exists():
        _create_token(path)
    with open(path, 'rb') as file:
        if os.fstat(file.fileno()).st_mode & (stat.S_IRWXG | stat.S_IRWXO):
            raise AccessError(f'{path}: others may read it; chmod 600 {path}')
        data = file.read(_TOKEN_FILE.maximum + 1)
    if len(data) > _TOKEN_FILE.maximum:
        raise AccessError(_TOKEN_FILE.exceeded(str(path), None))
    try:
        token = decode_text(data, path).strip()
    except NotUtf8Error as error:
        raise AccessError(str(error)) from None
    if not token:
        raise AccessError(f'{path}: it contains no token; remove it to generate a new one')
    return token


def _create_token(path: Path) -> None:
    # Servers that start together may share the file, so it must never be seen empty.
    with tempfile.NamedTemporaryFile('w', dir=path.parent, prefix=f'{path.name}.') as file:
        file.write(f'{new_token()}\n')
        file.flush()
        os.fsync(file.fileno())
        with suppress(FileExistsError):
            os.link(file.name, path)
