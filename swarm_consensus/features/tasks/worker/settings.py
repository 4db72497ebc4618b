"""Parameter declarations of nav_worker."""

from __future__ import annotations

from swarm_consensus.core.settings.parameter import Parameter

# In swarm.yaml, this parameter also selects the worker program.
WORKER_TYPE = Parameter(
    'type',
    'none',
    'Who carries out the tasks of the robots. `nav2`: `nav_worker`, which drives them with Nav2. '
    '`none`: a program of yours. `worker: nav2` says just this.',
    choices=('none', 'nav2'),
)

NAV_WORKER_PARAMETERS: tuple[Parameter, ...] = (
    Parameter('robot', '', 'Name of this robot. Empty: the last part of its namespace.'),
    Parameter('autostart', True, 'Configure and activate at start, without a lifecycle manager.'),
    Parameter('map_frame', 'map', 'Frame of the places of tasks.'),
    Parameter(
        'base_frame',
        '',
        'Frame of the robot. Empty: `base_footprint` or `base_link`, with `<robot>/` in front '
        'where there is such a frame.',
    ),
    Parameter(
        'localization_timeout',
        2.0,
        'A robot whose last transform is older takes no tasks.',
        's',
        minimum=0.1,
        maximum=3600.0,
    ),
    Parameter(
        'speed',
        0.5,
        'Average speed of the robot, for its bids.',
        'm/s',
        minimum=0.001,
        maximum=1000.0,
    ),
    Parameter(
        'rate', 1.0, 'Work that it does in a second, for its bids.', minimum=1e-6, maximum=1e9
    ),
    Parameter('payload', 0.0, 'What it can carry.', 'kg', minimum=0.0, maximum=1e9),
    Parameter(
        'capabilities', [], 'What it can do, beside the capabilities of `works`.', element=str
    ),
    Parameter(
        'works',
        [],
        'What is called at the place of a task that needs a capability: '
        '`<capability>=action:<name>:<package>/action/<Type> {<field>: <value>}`, likewise '
        '`service:` and `topic:`.',
        element=str,
    ),
    Parameter(
        'work_timeout',
        600.0,
        'An action or service of `works` that takes longer has failed.',
        's',
        minimum=0.1,
        maximum=86_400.0,
    ),
    Parameter(
        'place_tolerance',
        1.0,
        'How close the robot must come to the place of a task.',
        'm',
        minimum=0.01,
        maximum=100.0,
    ),
    Parameter(
        'stuck_timeout',
        30.0,
        'A robot gives the task up if for so long it has not moved and Nav2 has started no '
        'recovery.',
        's',
        minimum=1.0,
        maximum=3600.0,
    ),
    Parameter(
        'failure_pause',
        5.0,
        'How long the robot takes no tasks after one that it could not carry out. Doubles up to '
        '60 s with each further one.',
        's',
        minimum=0.0,
        maximum=60.0,
    ),
    Parameter(
        'battery_reserve',
        0.2,
        'Share of a full battery below which it takes no tasks and gives back what it has. 0: the '
        'battery does not count.',
        minimum=0.0,
        maximum=1.0,
    ),
    Parameter(
        'battery_charged',
        0.5,
        'Share of a full battery at which it takes tasks again.',
        minimum=0.0,
        maximum=1.0,
    ),
    Parameter(
        'battery_unit',
        'auto',
        'Unit of `percentage` in `battery_state`: `fraction` (0 to 1), `percent` (0 to 100), or '
        '`auto`, which infers it from the readings.',
        choices=('auto', 'fraction', 'percent'),
    ),
    Parameter(
        'battery_range',
        0.0,
        'How far it gets on a full battery. It bids only for what is in reach. 0: not known.',
        'm',
        minimum=0.0,
        maximum=1e9,
    ),
)
