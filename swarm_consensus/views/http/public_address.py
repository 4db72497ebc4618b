"""The address at which a proxy offers a server."""

from __future__ import annotations

import re
from urllib.parse import urlsplit

from swarm_consensus.core.base.values import value

_DEFAULT_PORTS = {'http': 80, 'https': 443}
_PATH = re.compile(r'(/[A-Za-z0-9_~-][A-Za-z0-9_.~-]*)*')
# A path that begins with one of these would be ambiguous, since a proxy may remove it or not.
_OWN_PATHS = ('api', 'page', 'plotly.js', 'v1')


@value
class PublicAddress:
    """
    The parts of a URL as a browser sends them.

    :param host: the name in the header Host, without a port.
    :param origin: the value of the header Origin.
    :param path: '' or a prefix such as `/fleet`.
    """

    host: str
    origin: str
    path: str

    @property
    def url(self) -> str:
        """The URL without a final slash."""
        return self.origin + self.path


def public_address(url: str) -> PublicAddress | None:
    """Parse a URL; return None for '', and raise ValueError if it is invalid."""
    if not url:
        return None
    example = 'write the public URL as https://fleet.example or https://example.org/fleet'
    try:
        parts = urlsplit(url)
        port = parts.port
        host = (parts.hostname or '').encode('idna').decode()
    except ValueError as error:
        raise ValueError(f'{example}: {error}') from None
    path = parts.path.removesuffix('/')
    has_more = parts.query or parts.fragment or parts.username is not None
    if parts.scheme not in _DEFAULT_PORTS or not host or has_more or not _PATH.fullmatch(path):
        raise ValueError(example)
    if path and path.split('/')[1] in _OWN_PATHS:
        raise ValueError(f'the path of the public URL must not begin with {", ".join(_OWN_PATHS)}')
    if ':' in host:
        host = f'[{host}]'
    origin = f'{parts.scheme}://{host}'
    if port not in (None, _DEFAULT_PORTS[parts.scheme]):
        origin += f':{port}'
    return PublicAddress(host, origin, path)
