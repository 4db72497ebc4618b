"""The section `http` of swarm.yaml."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.base.parameter import Value
from swarm_consensus.core.settings.schema import ParameterTable, RobotSection
from swarm_consensus.core.settings.swarm import Swarm, Values
from swarm_consensus.views.http.settings import (
    HTTP_PARAMETERS,
    HttpSettings,
    is_loopback,
    role_entries,
)
from swarm_consensus.views.manifest import HTTP_NODE


def _derived(swarm: Swarm) -> Values:
    found: dict[str, Value] = {'swarm': swarm.name, 'directory': str(swarm.file.parent.absolute())}
    if swarm.roles:
        found['roles'] = role_entries(swarm.roles)
    return found


HTTP = RobotSection(
    'http',
    'The HTTP API for other systems; parameters of http_node.',
    HTTP_PARAMETERS,
    {'robot': 'robots', 'swarm': 'swarm', 'roles': 'roles', 'directory': 'the path of this file'},
    HTTP_NODE,
    defaults=lambda swarm, robot: {} if robot.sections['http'].get('port') else None,
    derived=_derived,
    rank=96,
)
HTTP_TABLE = ParameterTable(
    '`http_node` (section `http`)', HTTP, '[http.md](http.md) explains them.', rank=96
)


def _servers(swarm: Swarm) -> dict[str, HttpSettings]:
    found = {x.name: HttpSettings.from_values(x.sections[HTTP.key]) for x in swarm.robots}
    return {robot: settings for robot, settings in found.items() if settings.port}


def http_warnings(swarm: Swarm) -> Iterator[str]:
    """Yield the settings that are probably mistaken."""
    servers = _servers(swarm).values()
    if not servers and any(robot.sections[HTTP.key].get('tokens') for robot in swarm.robots):
        yield 'http has no effect without `port`'
    if any(not (is_loopback(each.address) or each.certificate) for each in servers):
        yield 'http: anyone on the network can intercept the tokens; set `certificate` and `key`'
    share_a_port = len({(each.address, each.port) for each in servers}) < len(servers)
    if share_a_port and swarm.network.discovery == 'localhost':
        yield 'http: robots on one machine cannot share a port; set `port` for each robot'


def http_summary(swarm: Swarm) -> Iterator[str]:
    """Yield the line for the summary of `swarm check`."""
    if servers := [f'{robot} (port {each.port})' for robot, each in _servers(swarm).items()]:
        yield f'serves the HTTP API on {", ".join(servers)}'
