"""The sections `network`, `storage` and `keys` of swarm.yaml."""

from __future__ import annotations

from typing import Annotated, Literal

from swarm_consensus.core.settings.parameter import Option, SettingsGroup


class NetworkSettings(SettingsGroup):
    """How the robots find each other."""

    domain_id: Annotated[int, Option(-1, 232)] = -1
    """DDS domain of the swarm (ROS_DOMAIN_ID). -1: taken from the environment."""
    discovery: Literal['localhost', 'subnet', 'off', 'system_default'] = 'localhost'
    """Where robots look for each other: `localhost` (this machine), `subnet` (the local network),
    `off` (nowhere), or `system_default` (as ROS is configured)."""
    static_peers: tuple[str, ...] = ()
    """Addresses of other hosts to look for robots on, in addition to `discovery`."""
    interface: str = ''
    """Network interface that DDS uses, by name or IPv4 address. Empty: all."""
    middleware: Literal['default', 'rmw_fastrtps_cpp', 'rmw_cyclonedds_cpp'] = 'default'
    """The middleware (RMW_IMPLEMENTATION). `default`: the default of the ROS installation."""
    transport: Literal['default', 'udp', 'shared_memory'] = 'default'
    """For Fast DDS. `default`: nodes that receive images use shared memory, the others only UDP.
    `udp`: no node uses shared memory; needed for more than 32 nodes on one machine.
    `shared_memory`: all nodes use it, and a killed node can block the others."""


NETWORK_PARAMETERS = NetworkSettings.parameters()


class StorageSettings(SettingsGroup):
    """Where the robots store their data."""

    folder: str = ''
    """Directory in which the robots store their logs, relative to swarm.yaml. Empty: the user's
    state directory."""
    on_damage: Literal['rejoin', 'refuse'] = 'rejoin'
    """Action if a robot's log is damaged: `rejoin` moves the damaged files aside and starts the
    robot without its log, as a non-voter; `refuse` does not start it."""


STORAGE_PARAMETERS = StorageSettings.parameters()


class KeysSettings(SettingsGroup):
    """The keys with which robots sign their frames."""

    folder: str = ''
    """Directory with the keys from `swarm keys`, relative to swarm.yaml: `public.yaml` and the
    robot's key file. Empty: no keys, and frames are not signed."""


KEYS_PARAMETERS = KeysSettings.parameters()
