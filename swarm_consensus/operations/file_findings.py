"""
Findings that follow from a valid swarm.yaml and the machine that runs it.

`swarm up`, the launch files, `swarm check` and `swarm doctor` share them.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
import os

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import SWARM_OPEN
from swarm_consensus.core.health.machine import KernelLimits, kernel_limits
from swarm_consensus.core.loop.values.config import heartbeat_rate
from swarm_consensus.core.ros.patches.findings import patch_findings
from swarm_consensus.core.ros.processes import middleware
from swarm_consensus.core.ros.processes.middleware import SEND_BUFFER_BYTES
from swarm_consensus.core.settings.consensus_parameters import with_defaults
from swarm_consensus.core.settings.exposure import exposure_findings
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_checks import doubtful_settings, file_warning
from swarm_consensus.operations.finding_kinds import (
    CERTIFICATE_DATE,
    FLEET_TOO_LARGE,
    OTHER_MIDDLEWARE,
    RECEIVE_BUFFER_SMALL,
    SEND_BUFFER_SMALL,
    SETTING_DOUBTFUL,
    TOO_MANY_NODES,
    ZENOH_ROUTER,
)
from swarm_consensus.operations.network_findings import cyclone_findings

# The kernel charges this much of a receive buffer for one full packet.
PACKET_BYTES = 2304
# A leader may get an acknowledgement and a belief from every robot at once.
PACKETS_PER_ROBOT = 2
# A robot refuses a budget below twice the heartbeats. Below this factor, little else gets through.
HEARTBEATS_IN_BUDGET = 3


def start_warnings(swarm: Swarm, nodes: int) -> list[str]:
    """Return the lines to print before so many nodes of a swarm start on this machine."""
    findings = start_findings(swarm, nodes, len(swarm.robots), kernel_limits())
    return [warning_line(swarm, each) for each in findings]


def warning_line(swarm: Swarm, finding: Finding) -> str:
    """Return a finding as `swarm check` and `swarm up` print it."""
    if finding.code in (SETTING_DOUBTFUL.code, SWARM_OPEN.code):
        return file_warning(swarm, '; '.join(filter(None, (finding.text, finding.fix))))
    return f'warning: {finding}' if finding.code == CERTIFICATE_DATE.code else str(finding)


def start_findings(
    swarm: Swarm, nodes: int, robots: int, kernel: KernelLimits | None
) -> list[Finding]:
    """
    Return the findings that matter when robots start.

    :param nodes: number of nodes on the machine.
    :param robots: number of robots in the whole swarm.
    :param kernel: limits of the machine; None if they are unknown.
    """
    network = swarm.network
    return [
        *exposure_findings(network),
        *_crowded(network, nodes),
        *buffer_findings(network, robots, kernel),
        *_routed(network),
        *_replaced_profile(network),
        *(SETTING_DOUBTFUL.finding(each) for each in doubtful_settings(swarm)),
        *_budget_findings(swarm, robots),
    ]


def check_findings(
    swarm: Swarm, members: Collection[str], environ: Mapping[str, str] = os.environ
) -> Iterator[Finding]:
    """
    Yield the findings that only `swarm check` and the doctor report.

    :param members: the members whose certificates to check, if they are on this machine.
    :param environ: the environment of the user's shell.
    """
    theirs = swarm.network.middleware
    ours = environ.get('RMW_IMPLEMENTATION') or middleware.ROS_DEFAULT
    if theirs != 'default' and theirs.removesuffix('_cpp') not in ours:
        yield OTHER_MIDDLEWARE.finding(
            f'robots use {theirs}, and do not accept requests from {ours}, which programs in this '
            'shell use',
            f'`export RMW_IMPLEMENTATION={theirs}`',
        )
    yield from cyclone_findings(swarm.network, environ)
    yield from patch_findings(names_interface=middleware.link_names_interface(swarm.network))
    if swarm.network.certificates:
        # Imported late, since it loads the cryptography.
        from swarm_consensus.core.radio.link.zenoh.checks import date_problems

        robots = {robot.name for robot in swarm.robots}
        for name, problem in date_problems(swarm.network.certificates, members).items():
            yield CERTIFICATE_DATE.finding(problem, robots=(name,) if name in robots else ())


def buffer_findings(
    network: NetworkSettings, robots: int, kernel: KernelLimits | None
) -> Iterator[Finding]:
    """Yield a finding for each socket buffer that the kernel limits too much for a swarm."""
    if kernel is None or not needs_buffers(network):
        return
    # The kernel doubles the size that it grants.
    granted, kept = kernel.wmem_max, kernel.unres_qlen_bytes
    room, needed = 2 * min(granted, SEND_BUFFER_BYTES), (robots - 1) * kept
    if needed > room and granted < SEND_BUFFER_BYTES:
        yield SEND_BUFFER_SMALL.finding(
            f'with {max(1, room // kept)} robots or more out of reach this machine would drop '
            'packets to the reachable robots for several seconds',
            f'`sysctl -w net.core.wmem_max={-(-needed // 2)}` makes room for a swarm of {robots} '
            f'(now {granted})',
        )
    packets = 2 * kernel.rmem_max // PACKET_BYTES
    if packets < (robots - 1) * PACKETS_PER_ROBOT:
        yield RECEIVE_BUFFER_SMALL.finding(
            f'the receive buffer holds {packets} packets, so a leader of {robots} robots would '
            'lose frames that arrive together',
            f'`sysctl -w net.core.rmem_max={middleware.RECEIVE_BUFFER_BYTES}` '
            f'(now {kernel.rmem_max})',
        )


def needs_buffers(network: NetworkSettings) -> bool:
    """Return whether the limits of the socket buffers matter for a swarm."""
    return not middleware.stays_here(network) and network.link != 'zenoh'


def _budget_findings(swarm: Swarm, robots: int) -> Iterator[Finding]:
    """Yield a finding if the heartbeats of a leader of so many robots crowd a robot's budget."""
    name_bytes = max(len(robot.name.encode()) for robot in swarm.robots)
    for robot in swarm.robots:
        if not (budget := int(str(robot.consensus.get('radio_bytes_per_second', 0)))):
            continue
        values = with_defaults(dict(robot.consensus))
        period_ns = round(values['tick'] * SECOND) * values['heartbeat_ticks']
        heartbeats = heartbeat_rate(name_bytes, period_ns, robots - 1)
        if budget < HEARTBEATS_IN_BUDGET * heartbeats:
            yield FLEET_TOO_LARGE.finding(
                f'the heartbeats of a leader of {robots} robots take {heartbeats / budget:.0%} of '
                f'radio_bytes_per_second ({budget}), which leaves little for the log and beliefs',
                f'raise it to {HEARTBEATS_IN_BUDGET * heartbeats} or more, or raise '
                'heartbeat_ticks and election_ticks',
            )
            return


def _routed(network: NetworkSettings) -> Iterator[Finding]:
    """Yield a finding if a Zenoh router, and not swarm.yaml, decides who reaches the graph."""
    if middleware.in_use(network) != 'rmw_zenoh_cpp':
        return
    if network.link == 'shared' and not middleware.stays_here(network):
        yield ZENOH_ROUTER.finding(
            'rmw_zenoh_cpp ignores `discovery`, `static_peers` and `interface`',
            'connect the routers of the robots, or set `network: {link: private}`',
        )
    else:
        yield ZENOH_ROUTER.finding(
            'with rmw_zenoh_cpp the graph does not stay on this machine: its router accepts every '
            'host on port 7447, unless it starts after `source env.sh`, which `swarm init --env` '
            'writes'
        )


def _replaced_profile(network: NetworkSettings) -> Iterator[Finding]:
    # With the other links, the profile may be meant for the drivers of the robot.
    if network.link == 'shared' and middleware.replaces_profile(network):
        yield SETTING_DOUBTFUL.finding(
            'the file names no other host, so the nodes are bound to loopback, and do not use '
            'your Fast DDS profile'
        )


def _crowded(network: NetworkSettings, nodes: int) -> Iterator[Finding]:
    most = middleware.participants_max(network)
    if most is not None and nodes >= most:
        reach = 'with `discovery: localhost` and `static_peers`'
        fix = 'set `network: {discovery: subnet}`'
        if middleware.stays_here(middleware.of_graph(network)):
            reach = 'on loopback'
            fix = 'run fewer robots here, or set `processes: {shared: true}`'
        yield TOO_MANY_NODES.finding(
            f'{nodes} nodes on this machine: {reach} DDS connects {most} at most; {fix}'
        )
