"""CYCLONEDDS_URI settings that depend on the Cyclone DDS version or on loopback use."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
import os
from pathlib import Path
import re
import shlex

RMW = 'rmw_cyclonedds_cpp'

# From this version on, Cyclone DDS prunes addresses that have not answered for 30 s, or have been
# silent for 60 s after a lease expired, so robots that were out of range for longer would never
# reconnect. Settings can disable this, but earlier versions refuse to start with unknown settings.
FORGETS = 11  # major version

# Cyclone DDS assumes that loopback has no multicast, and would then disable multicast on all
# interfaces.
LOOPBACK_INTERFACE = '<NetworkInterface address="127.0.0.1" multicast="true"/>'
LOOPBACK_PEER = '<Peers><Peer address="127.0.0.1"/></Peers>'
_LOOPBACK_TOO = (
    '<CycloneDDS><Domain><General><Interfaces><NetworkInterface autodetermine="true"/>'
    f'{LOOPBACK_INTERFACE}</Interfaces></General>'
    f'<Discovery>{LOOPBACK_PEER}</Discovery></Domain></CycloneDDS>'
)
_SELECTS_LOOPBACK = re.compile(r'<NetworkInterface[^<]*["\'>](127\.0\.0\.1|lo|localhost)["\'<]')
_INLINE = re.compile(r'(<CycloneDDS.*?</CycloneDDS>,?)*', re.DOTALL)


def lasting_peers(environ: Mapping[str, str] = os.environ) -> str:
    """Return the `Discovery` settings that disable pruning of peer addresses."""
    if _major(environ.get('LD_LIBRARY_PATH', '')) < FORGETS:
        return ''
    return (
        '<InitialLocatorPruneDelay>inf</InitialLocatorPruneDelay>'
        '<DiscoveredLocatorPruneDelay>inf</DiscoveredLocatorPruneDelay>'
    )


def stays_here(environ: Mapping[str, str]) -> bool:
    """Return whether these variables restrict a ROS process to this machine."""
    if environ.get('ROS_LOCALHOST_ONLY') == '1':
        return True
    reach = environ.get('ROS_AUTOMATIC_DISCOVERY_RANGE', '').upper()
    return reach == 'LOCALHOST' and not environ.get('ROS_STATIC_PEERS')


def loopback(environ: Mapping[str, str] = os.environ) -> str:
    """Return the configuration for a process that is restricted to this machine."""
    # Select loopback by address, since its name differs between systems. It has no multicast, so
    # discovery probes the ports of the host's first 120 participants.
    return (
        '<CycloneDDS><Domain><General><AllowMulticast>false</AllowMulticast>'
        '<Interfaces><NetworkInterface address="127.0.0.1"/></Interfaces></General>'
        '<Discovery><ParticipantIndex>auto</ParticipantIndex>'
        '<MaxAutoParticipantIndex>119</MaxAutoParticipantIndex>'
        f'<Peers><Peer address="127.0.0.1"/></Peers>{lasting_peers(environ)}</Discovery>'
        '</Domain></CycloneDDS>'
    )


def is_on_loopback() -> bool:
    """Return whether this process uses Cyclone DDS with the configuration `loopback`."""
    is_used = os.environ.get('RMW_IMPLEMENTATION') == RMW
    return is_used and os.environ.get('CYCLONEDDS_URI') == loopback()


def may_use_loopback(environ: Mapping[str, str] = os.environ) -> bool:
    """Return whether CYCLONEDDS_URI selects loopback, or names a file that might."""
    uri = environ.get('CYCLONEDDS_URI', '').strip()
    is_file = bool(uri) and not (uri.startswith('<') and uri.rstrip(',').endswith('>'))
    return is_file or bool(_SELECTS_LOOPBACK.search(uri))


def export(configuration: str) -> str:
    """Return the shell command that sets a configuration."""
    return f'export CYCLONEDDS_URI={shlex.quote(configuration)}'


def with_loopback(configuration: str) -> str:
    """
    Return a configuration that makes Cyclone DDS use loopback as well as the network.

    By default it picks one interface permanently: loopback, if the process starts before the
    network is up. Nodes that start or restart later would not reach drivers that started that
    early.

    :param configuration: returned unchanged if it names interfaces, or a file that might.
    """
    if 'Interface' in configuration or not _INLINE.fullmatch(configuration):
        return configuration
    return ','.join(filter(None, (_LOOPBACK_TOO, configuration)))


@cache
def _major(library_path: str) -> int:
    """
    Return the major version of the Cyclone DDS that ROS would load; 0 if unknown or 0.x.

    Cached, because composing a swarm builds thousands of environments and library directories are
    large.
    """
    for folder in filter(None, library_path.split(':')):
        # rmw_cyclonedds_cpp loads it by its soname, such as libddsc.so.0 or libddsc.so.11.
        endings = [
            file.name.removeprefix('libddsc.so.') for file in Path(folder).glob('libddsc.so.*')
        ]
        found = [int(ending) for ending in endings if ending.isdecimal()]
        if found:
            return max(found)
    return 0
