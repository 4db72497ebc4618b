"""The sections `network`, `storage` and `keys` of swarm.yaml, each key declared once."""

from __future__ import annotations

from swarm_consensus.core.settings.parameter import Parameter

NETWORK_PARAMETERS: tuple[Parameter, ...] = (
    Parameter(
        'domain_id',
        -1,
        'DDS domain of the swarm (ROS_DOMAIN_ID). -1: that of the environment.',
        minimum=-1,
        maximum=232,
    ),
    Parameter(
        'discovery',
        'localhost',
        'Where robots look for each other: `localhost` (this machine), `subnet` (the local '
        'network), `off` (nowhere), or `system_default` (as ROS is configured).',
        choices=('localhost', 'subnet', 'off', 'system_default'),
    ),
    Parameter(
        'static_peers',
        [],
        'Addresses of other hosts to look for robots on, in addition to `discovery`.',
        element=str,
    ),
    Parameter(
        'interface', '', 'Network interface that DDS uses, by name or IPv4 address. Empty: all.'
    ),
    Parameter(
        'middleware',
        'default',
        'The middleware (RMW_IMPLEMENTATION). `default`: that of the ROS installation.',
        choices=('default', 'rmw_fastrtps_cpp', 'rmw_cyclonedds_cpp'),
    ),
    Parameter(
        'transport',
        'default',
        'For Fast DDS. `default`: nodes that take pictures use shared memory, the others UDP '
        'alone. `udp`: no node uses shared memory; needed for more than 32 nodes on one machine. '
        '`shared_memory`: all nodes do, and one that is killed can hold up the others.',
        choices=('default', 'udp', 'shared_memory'),
    ),
)

STORAGE_PARAMETERS: tuple[Parameter, ...] = (
    Parameter(
        'folder',
        '',
        'Folder in which the robots keep their logs, relative to swarm.yaml. Empty: the state '
        'directory of the user.',
    ),
    Parameter(
        'on_damage',
        'rejoin',
        'If the log of a robot is damaged: `rejoin` moves the damaged files aside and starts the '
        'robot without its log, as one that does not vote; `refuse` does not start it.',
        choices=('rejoin', 'refuse'),
    ),
)

KEYS_PARAMETERS: tuple[Parameter, ...] = (
    Parameter(
        'folder',
        '',
        'Folder with the keys that `swarm keys` made, relative to swarm.yaml: `public.yaml` and '
        'the key file of the robot. Empty: no keys, and frames are not signed.',
    ),
)
