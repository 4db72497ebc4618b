"""The section `metrics` of swarm.yaml, which gives each robot a port."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.base.parameter import Parameter, Value
from swarm_consensus.core.settings.draft import SwarmDraft, plain_values, text, value_of
from swarm_consensus.core.settings.exposure import names_other_hosts
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.settings.problems import Problem
from swarm_consensus.core.settings.schema import ParameterTable, Section, YamlSchema
from swarm_consensus.core.settings.swarm import Robot, Swarm, Values
from swarm_consensus.features.admin.metrics.listener import parse_address
from swarm_consensus.features.admin.metrics.settings import PORT_MAX, MetricsSettings

_PARAMETERS = (
    Parameter(
        'first_port',
        0,
        'TCP port of the first robot; each further robot takes the next one. 0: no endpoints.',
        minimum=0,
        maximum=PORT_MAX,
    ),
    Parameter(
        'address',
        MetricsSettings().metrics_address,
        'IP address on which the endpoints listen. `0.0.0.0` or `::` opens them to the network, '
        'without authentication.',
    ),
)
METRICS = Section('metrics', 'The Prometheus endpoint of each robot.', _PARAMETERS, rank=95)


def endpoint_of(swarm: Swarm, robot: Robot) -> MetricsSettings:
    """Return the settings of a robot's endpoint."""
    return MetricsSettings.from_values({**_derived(swarm, robot), **robot.consensus})


def _derived(swarm: Swarm, robot: Robot) -> Values:
    found: dict[str, Value] = {}
    if first_port := swarm.metrics.get('first_port'):
        names = [each.name for each in (*swarm.robots, *swarm.guests)]
        found['metrics_port'] = first_port + names.index(robot.name)
    if 'address' in swarm.metrics:
        found['metrics_address'] = swarm.metrics['address']
    return found


def _ports_are_valid(draft: SwarmDraft) -> Iterator[Problem]:
    network, section = draft.sections['network'], draft.sections[METRICS.key]
    one_machine = not names_other_hosts(NetworkSettings.from_values(plain_values(network)))
    users: dict[tuple[object, int], str] = {}
    for index, robot in enumerate(draft.robots):
        own = robot.consensus.get('metrics_port')
        setting, name = own or section.get('first_port'), text(robot.name)
        if setting is None or not isinstance(setting.value, int) or not setting.value:
            continue
        port = setting.value + (0 if own else index)
        given = robot.consensus.get('metrics_address')
        address = given.value if given else value_of(section, _PARAMETERS, 'address')
        first = users.setdefault((address, port), name)
        if port > PORT_MAX:
            message = f'{name} would get port {port}, but the highest is {PORT_MAX}'
        elif one_machine and first != name:
            message = (
                f'{first} and {name} run on one machine and both have port {port}; '
                '`metrics: {first_port: ...}` gives each robot its own'
            )
        else:
            continue
        yield Problem(setting.line, f'{setting.path}: {message}')
        return


def _ports(swarm: Swarm) -> list[int]:
    return [port for robot in swarm.robots if (port := endpoint_of(swarm, robot).metrics_port)]


def _warnings(swarm: Swarm) -> Iterator[str]:
    if 'address' in swarm.metrics and not _ports(swarm):
        yield 'metrics.address has no effect without `first_port`'


def _summary(swarm: Swarm) -> Iterator[str]:
    if ports := _ports(swarm):
        low, high = min(ports), max(ports)
        yield f'serves metrics on TCP port {low}' + (f' to {high}' if high > low else '')
    endpoints = [endpoint_of(swarm, robot) for robot in swarm.robots]
    addresses = [parse_address(each.metrics_address) for each in endpoints if each.metrics_port]
    if not all(address.is_loopback for address in addresses):
        yield 'everybody on the network can read the metrics, without a key or token'


SCHEMA = YamlSchema(
    sections=(METRICS,),
    tables=(
        ParameterTable(
            'Monitoring (section `metrics`)',
            METRICS,
            '[monitoring.md](monitoring.md) explains them.',
            rank=95,
        ),
    ),
    checks=(_ports_are_valid,),
    warnings=_warnings,
    summary=_summary,
    consensus=_derived,
)
