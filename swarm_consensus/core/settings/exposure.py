"""The three states of a swarm.yaml: what other hosts can do with its swarm."""

from __future__ import annotations

from enum import Enum

from swarm_consensus.core.settings.network_parameters import NetworkSettings


class Exposure(Enum):
    """What a host without a key can do."""

    LOCAL = 'local'
    """Nothing: the file names no other host, and all sockets are on loopback."""
    CLOSED = 'closed'
    """See sizes and times: the swarm has keys, and each robot's graph stays on the robot."""
    OPEN = 'open'
    """Everything: the file says `network: {open: true}`."""


def exposure_of(network: NetworkSettings) -> Exposure:
    """Return the state of a file. It never depends on whether the keys are there."""
    if network.open:
        return Exposure.OPEN
    if names_other_hosts(network) or network.graph_interface:
        return Exposure.CLOSED
    return Exposure.LOCAL


def names_other_hosts(network: NetworkSettings) -> bool:
    """Return whether the robots look for each other beyond this machine."""
    named = network.static_peers or network.routers or network.zenoh_config
    return bool(named) or network.discovery not in ('localhost', 'off')
