"""The parameters of http_node, and the roles of tokens."""

from __future__ import annotations

from collections.abc import Mapping
import ipaddress
import json
import os
from pathlib import Path
from typing import Annotated, Any

import msgspec

from swarm_consensus.core.base.parameter import Option, SettingsGroup
from swarm_consensus.core.radio.keys.rights import BUILT_IN_ROLES, OBSERVER, ROBOT
from swarm_consensus.views.http.public_address import public_address

# The role for an order system, unless swarm.yaml defines one of this name.
ORDERS = 'orders'
_ORDER_RIGHTS = (
    *BUILT_IN_ROLES[OBSERVER],
    'add_task',
    'cancel_task',
    'confirm_step',
    'resolve_transport',
    'read_keys:swarm_consensus/tasks',
    'begin_mission',
    'signal_mission',
    'cancel_mission',
)


class HttpSettings(SettingsGroup):
    """The server of the HTTP API."""

    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    port: Annotated[int, Option(0, 65_535)] = 0
    """TCP port of the API. 0: this robot does not serve it."""
    address: str = '127.0.0.1'
    """IP address on which it listens. `0.0.0.0` opens it to the network."""
    tokens: tuple[str, ...] = ()
    """The tokens, each as `ROLE:FILE`. A missing file is created with a new token."""
    certificate: str = ''
    """PEM file with the certificate for TLS. Empty: plain HTTP."""
    key: str = ''
    """PEM file with the private key of the certificate."""
    public_url: str = ''
    """The URL at which a proxy offers the server, such as `https://example.org/fleet`."""
    rate_max: Annotated[int, Option(1, 100_000, '1/s')] = 500
    """Requests of one token; also the largest burst."""
    streams_max: Annotated[int, Option(1, 400)] = 50
    """Open event streams and requests with `wait` of one token."""
    swarm: str = ''
    """Name of the swarm. Empty: the first one discovered."""
    robot: str = ''
    """The robot to ask while it has a quorum. Empty: the leader."""
    roles: tuple[str, ...] = ()
    """Further roles, each as `ROLE=` and its rights as a JSON list."""
    directory: str = ''
    """The directory from which relative paths start. Empty: the working directory."""

    def role_files(self) -> list[tuple[str, tuple[str, ...], Path]]:
        """Return the role, rights and file of each token; raise ValueError if one is invalid."""
        roles = {ORDERS: _ORDER_RIGHTS, **dict(map(_parse_role, self.roles)), **BUILT_IN_ROLES}
        del roles[ROBOT]
        found = []
        for entry in self.tokens:
            role, _, file = entry.partition(':')
            if not file:
                # The entry is not quoted, since it may be a token.
                raise ValueError(f'write a token as ROLE:FILE, such as {ORDERS}:orders.token')
            if role not in roles:
                raise ValueError(f'there is no role "{role}" for a token; use {", ".join(roles)}')
            found.append((role, roles[role], self.path(file)))
        return found

    def path(self, file: str) -> Path:
        """Return the path of a file that a setting names."""
        return Path(self.directory, os.path.expanduser(file.strip()))


HTTP_PARAMETERS = HttpSettings.parameters()


def role_entries(roles: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """Return the parameter `roles` for that section of swarm.yaml."""
    return [f'{role}={json.dumps(given.get("rights", []))}' for role, given in roles.items()]


def _parse_role(entry: str) -> tuple[str, tuple[str, ...]]:
    role, _, rights = entry.partition('=')
    try:
        return role, msgspec.json.decode(rights, type=tuple[str, ...])
    except msgspec.DecodeError as error:
        raise ValueError(f'the rights of the role "{role}" are invalid: {error}') from None


def validate_server(values: Mapping[str, Any]) -> None:
    """Raise ValueError if http_node would refuse these parameters. Only its robot has the files."""
    settings = HttpSettings.from_values(values)
    if not settings.port:
        raise ValueError('port is 0; choose a TCP port')
    if not settings.role_files():
        raise ValueError(f'the API needs a token, such as `tokens: ["{ORDERS}:orders.token"]`')
    if bool(settings.certificate) != bool(settings.key):
        raise ValueError('give certificate and key together')
    public_address(settings.public_url)
    if settings.address != 'localhost':
        ipaddress.ip_address(settings.address)


def is_loopback(host: str) -> bool:
    """Return whether an address is reachable only from this machine."""
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == 'localhost'
