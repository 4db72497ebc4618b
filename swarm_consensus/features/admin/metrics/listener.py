"""Opens the port of the endpoint or says why it cannot, for the node and for `swarm check`."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import closing
import errno
from http.client import HTTPConnection, HTTPException
from importlib.util import find_spec
from ipaddress import IPv4Address, IPv6Address, ip_address
import os
import socket
from typing import Any
from urllib.parse import quote

from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.ros.processes.installation import install_command
from swarm_consensus.features.admin.metrics.settings import MetricsSettings

# The response header that names the robot, so that a check recognizes the robot's own endpoint.
ROBOT_HEADER = 'Swarm-Robot'
ASK_TIMEOUT_S = 1.0


def missing_package_hint() -> str:
    """Return the message for a missing prometheus-client."""
    command = install_command('prometheus-client')
    return f'the metrics endpoint needs a package that is missing: {command}'


class ListenError(Exception):
    """The endpoint cannot be served; the message says why, and what to do."""


def parse_address(address: str) -> IPv4Address | IPv6Address:
    """Return the address of an endpoint, or raise ValueError."""
    try:
        return ip_address(address)
    except ValueError:
        raise ValueError(
            f"metrics_address (metrics.address) is '{address}', must be an IP address: 127.0.0.1 "
            'for this machine only, 0.0.0.0 for all its networks'
        ) from None


def validate(
    values: Mapping[str, Any], config: RuntimeConfig, resolve: Callable[[str], str]
) -> None:
    """Raise ValueError if the address is invalid."""
    parse_address(values['metrics_address'])


def robot_header(swarm: str, robot: str) -> str:
    """Return the value of `ROBOT_HEADER`."""
    return quote(f'{swarm}/{robot}')


def host_and_port(host: str, port: int) -> str:
    """Return both in the form of a URL."""
    return f'[{host}]:{port}' if ':' in host else f'{host}:{port}'


def listen(settings: MetricsSettings) -> socket.socket:
    """
    Return the listening socket of the endpoint.

    :raises ListenError: the address or the port is not available.
    """
    address, port = settings.metrics_address, settings.metrics_port
    family = socket.AF_INET6 if ':' in address else socket.AF_INET
    try:
        return socket.create_server((address, port), family=family, dualstack_ipv6=address == '::')
    except (OSError, ValueError) as error:
        number = getattr(error, 'errno', None) or 0
        reason = {
            errno.EADDRINUSE: 'another program uses this port; end it, or change '
            'metrics.first_port or metrics_port',
            errno.EADDRNOTAVAIL: 'this machine has no such address; change metrics.address',
            errno.EACCES: 'this user may not open the port; choose one above 1023',
        }.get(number, os.strerror(number) if number > 0 else str(error))
        raise ListenError(
            f'the metrics endpoint cannot listen on {host_and_port(address, port)}: {reason}'
        ) from error


def machine_problem(values: Mapping[str, Any]) -> str:
    """Return why a robot cannot serve its endpoint on this machine; '' if it can or does."""
    if find_spec('prometheus_client') is None:
        return missing_package_hint()
    settings = MetricsSettings.from_values(values)
    try:
        listen(settings).close()
    except ListenError as error:
        in_use = getattr(error.__cause__, 'errno', None) == errno.EADDRINUSE
        if not (in_use and _served_by(settings) == robot_header(values['swarm'], values['robot'])):
            return str(error)
    return ''


def _served_by(settings: MetricsSettings) -> str:
    """Return the robot that answers on a port of this machine, or '' if none does."""
    address = settings.metrics_address
    host = '127.0.0.1' if ip_address(address).is_unspecified else address
    try:
        with closing(HTTPConnection(host, settings.metrics_port, ASK_TIMEOUT_S)) as connection:
            connection.request('HEAD', '/livez')
            return connection.getresponse().getheader(ROBOT_HEADER, '')
    except (OSError, HTTPException):
        return ''
