"""Checks whether the section `network` of a swarm.yaml can work on this machine."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
import ipaddress
import os
from pathlib import Path
import socket
import sys

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import TOPIC_NO_PUBLISHER
from swarm_consensus.core.ros.processes import cyclone, middleware
from swarm_consensus.core.settings.network_parameters import NetworkSettings
from swarm_consensus.operations.finding_kinds import CYCLONE_LOOPBACK

_MIDDLEWARES = 'share/ament_index/resource_index/rmw_typesupport'


def cyclone_setting(network: NetworkSettings) -> str:
    """Return the command that programs on Cyclone DDS need to reach the nodes; '' if none."""
    if network.link == 'shared' and (network.discovery != 'localhost' or network.static_peers):
        return ''
    uri = middleware.environment(network).get('CYCLONEDDS_URI', '')
    return cyclone.export(uri) if uri else ''


def cyclone_findings(network: NetworkSettings, environ: Mapping[str, str]) -> Iterator[Finding]:
    """Yield a finding if programs with this environment do not reach nodes on Cyclone DDS."""
    setting = cyclone_setting(network) if middleware.in_use(network) == cyclone.RMW else ''
    inside = network.graph_interface
    selected = inside and f'"{inside}"' in environ.get('CYCLONEDDS_URI', '')
    if setting and not selected and not cyclone.may_use_loopback(environ):
        yield CYCLONE_LOOPBACK.finding(
            'drivers and programs of this shell do not reach the nodes: with its default settings, '
            'Cyclone DDS does not use loopback on a machine that has a network',
            f'start them with {setting}',
        )


def with_cyclone_setting(finding: Finding, network: NetworkSettings) -> Finding:
    """Add the setting to the fix of a missing publisher, which may be a driver without it."""
    if finding.code != TOPIC_NO_PUBLISHER.code or middleware.in_use(network) != cyclone.RMW:
        return finding
    if not (setting := cyclone_setting(network)):
        return finding
    fix = '; '.join(filter(None, (finding.fix, f'a driver on Cyclone DDS needs {setting}')))
    return replace(finding, fix=fix)


def machine_warnings(network: NetworkSettings, environ: Mapping[str, str]) -> Iterator[str]:
    """Describe what `network` needs and this machine lacks. Another machine may have it."""
    chosen: str = network.middleware
    if chosen == 'default':
        chosen = environ.get('RMW_IMPLEMENTATION', '')
    if chosen and not _is_installed(chosen, environ):
        package = f'ros-{environ.get("ROS_DISTRO", "<distro>")}-{chosen.replace("_", "-")}'
        yield (
            f'the middleware {chosen} is not installed on this machine, so no node can start '
            f'here; install {package}, or choose another'
        )
    names = [name for _, name in socket.if_nameindex()]
    for key in ('interface', 'graph_interface'):
        if (interface := getattr(network, key)) and not _exists(interface, names):
            yield (
                f'network.{key} is "{interface}", which this machine does not have now (it has '
                f'{", ".join(names)}); nothing is heard on it until it appears'
            )


def _is_installed(rmw: str, environ: Mapping[str, str]) -> bool:
    prefixes = [*environ.get('AMENT_PREFIX_PATH', '').split(':'), sys.prefix]
    libraries = environ.get('LD_LIBRARY_PATH', '').split(':')
    files = [Path(each, _MIDDLEWARES, rmw) for each in prefixes if each]
    files += [Path(each, f'lib{rmw}.so') for each in libraries if each]
    return any(map(os.path.exists, files))


def _exists(interface: str, names: list[str]) -> bool:
    """Return whether this machine has an interface with this name or IPv4 address."""
    try:
        ipaddress.IPv4Address(interface)
    except ValueError:
        # An address label, such as eth0:1, belongs to the interface before the colon.
        return interface.partition(':')[0] in names
    return is_own_address(interface)


def is_own_address(address: str) -> bool:
    """Return whether this machine has an IPv4 address."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp:
        try:
            udp.bind((address, 0))
        except OSError:
            return False
    return True
