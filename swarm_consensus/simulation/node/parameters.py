"""The parameters of sim_node, each declared once."""

from __future__ import annotations

from swarm_consensus.core.settings.parameter import Parameter

SIMULATION_PARAMETERS: tuple[Parameter, ...] = (
    Parameter('robots', [], 'Names of the robots in the world, up to 20.', required=True),
    Parameter(
        'namespaces',
        [],
        'Absolute namespace of each robot, in the same order. Empty: `/<robot>`.',
        element=str,
    ),
    Parameter('autostart', True, 'Configure and activate at start, without a lifecycle manager.'),
    Parameter(
        'seed', 1, 'Seed for the places of objects and robots.', minimum=0, maximum=2**31 - 1
    ),
    Parameter('objects', 8, 'How many objects stand in the world.', minimum=1, maximum=12),
    Parameter(
        'starts',
        [],
        'Where robots begin: x and y in m and yaw in rad for each, from the lower left corner of '
        'an area of 10 m x 8 m. Empty: drawn from the seed, in reach of each other.',
        element=float,
        minimum=-10.0,
        maximum=10.0,
    ),
    Parameter(
        'real_time_factor',
        1.0,
        'How much faster than real time the world runs, if this machine can. 0: as fast as it can.',
        minimum=0.0,
        maximum=100.0,
        tunable=True,
    ),
    Parameter(
        'clock_rate',
        100.0,
        'How often `/clock` is published, in time of the world, rounded to steps of 5 ms.',
        'Hz',
        minimum=1.0,
        maximum=200.0,
    ),
    Parameter(
        'odom_rate',
        20.0,
        'How often odometry is published, in time of the world. 0: never.',
        'Hz',
        minimum=0.0,
        maximum=100.0,
    ),
    Parameter(
        'scan_rate',
        10.0,
        'How often each lidar scans, in time of the world. 0: never.',
        'Hz',
        minimum=0.0,
        maximum=100.0,
    ),
    Parameter(
        'camera_rate',
        10.0,
        'How often each camera takes a picture if somebody subscribes, in time of the world. 0: '
        'never; then nothing has to render.',
        'Hz',
        minimum=0.0,
        maximum=100.0,
    ),
    Parameter(
        'map_frame',
        '',
        'Frame of the world on `/tf`, e.g. `map`: the robots know where they are in it without '
        'error. Empty: none, for a localization of your own.',
    ),
    Parameter(
        'navigator',
        '',
        'Velocity topic of the robots, e.g. `cmd_vel`, if `sim_node` is to offer '
        '`navigate_to_pose` for each of them in place of Nav2. Empty: it does not. `worker: nav2` '
        'sets `cmd_vel`.',
    ),
    Parameter(
        'radio_range',
        8.0,
        'How far frames between robots reach in the open.',
        'm',
        minimum=0.0,
        maximum=1000.0,
    ),
    Parameter(
        'radio_wall',
        2.0,
        'A wall in the line of sight counts like so many metres more.',
        'm',
        minimum=0.0,
        maximum=1000.0,
    ),
    Parameter('image_width', 64, 'Width of the pictures.', 'pixels', minimum=16, maximum=1280),
    Parameter('image_height', 48, 'Height of the pictures.', 'pixels', minimum=16, maximum=960),
)
