"""
The parameters of consensus_node for tasks, each declared once.

Robots compare bids or compute the whole assignment, so the inputs of those steps are marked
`alike`. How long a robot keeps its tasks and how it receives bids may differ per robot.
"""

from __future__ import annotations

from swarm_consensus.core.settings.parameter import Parameter

TASK_PARAMETERS: tuple[Parameter, ...] = (
    Parameter(
        'tasks_method',
        'cbba',
        'How robots share out tasks: `cbba` by bids; `greedy` and `optimal` by the same '
        'calculation on each robot, greedily or as the best assignment of one task to each robot.',
        choices=('cbba', 'greedy', 'optimal'),
        alike=True,
    ),
    Parameter(
        'tasks_scoring',
        'time_discounted',
        'What a path of tasks is worth: `time_discounted`, `path_length`, or your own '
        '`package.module:function`.',
        alike=True,
    ),
    Parameter(
        'tasks_discount',
        0.999,
        'For `time_discounted`: the part of the worth of a task that is left after a second.',
        minimum=0.000001,
        maximum=1.0,
        alike=True,
    ),
    Parameter(
        'tasks_cost_per_m',
        0.01,
        'For `path_length`: what each metre takes off the worth of a path.',
        minimum=0.0,
        maximum=1_000_000_000.0,
        alike=True,
    ),
    Parameter(
        'tasks_bundle_max',
        5,
        'How many tasks a robot plans ahead.',
        minimum=1,
        maximum=64,
        alike=True,
    ),
    Parameter(
        'tasks_duty',
        5.0,
        'How long a robot keeps its tasks if the log does not hear from it.',
        's',
        minimum=0.1,
        maximum=3600.0,
    ),
    Parameter(
        'tasks_renew_period',
        1.0,
        'How often a robot tells the log that it is still on duty.',
        's',
        minimum=0.02,
        maximum=1800.0,
    ),
    Parameter(
        'tasks_stop_time',
        1.0,
        'How long a robot needs to stop when it is told to.',
        's',
        minimum=0.001,
        maximum=1800.0,
    ),
    Parameter(
        'tasks_leave_time',
        3.0,
        'How long a robot that is shut down waits for its node to stop and hand back its tasks. '
        'After that its duty has to run out first.',
        's',
        minimum=0.0,
        maximum=60.0,
    ),
    Parameter(
        'tasks_silence',
        5.0,
        'A robot whose node is silent on `worker` for so long goes off duty.',
        's',
        minimum=0.1,
        maximum=3600.0,
    ),
    Parameter(
        'tasks_drift_percent',
        5,
        'How much faster the clock of one robot may run than that of another. If this is wrong, '
        'two robots may have the same task.',
        '%',
        minimum=0,
        maximum=49,
    ),
    Parameter(
        'tasks_settle',
        0.3,
        'How long a robot must look like the winner before it asks for the task. Raise it in '
        'swarms with many hops, where bids come late.',
        's',
        minimum=0.0,
        maximum=3600.0,
    ),
    Parameter(
        'tasks_rebid_period',
        40.0,
        'How often a robot renews its bids from its present position. 0: only for new tasks.',
        's',
        minimum=0.0,
        maximum=86_400.0,
    ),
    Parameter(
        'tasks_compare_period',
        1.0,
        'How often robots compare the bids that they know, to replace lost messages.',
        's',
        minimum=0.02,
        maximum=3600.0,
    ),
    Parameter(
        'tasks_relay_window',
        0.04,
        'Robots pass on bids of others after a random time up to this. Longer: fewer repetitions. '
        '0: at once.',
        's',
        minimum=0.0,
        maximum=60.0,
    ),
    Parameter(
        'tasks_relay_heard',
        3,
        'A robot does not pass on bids that it heard others pass on so often. 0: it always does.',
        minimum=0,
        maximum=1000,
    ),
    Parameter(
        'tasks_patience',
        60.0,
        'A task for several robots that does not find them for so long is left alone for as long. '
        '0: never.',
        's',
        minimum=0.0,
        maximum=86_400.0,
    ),
)
