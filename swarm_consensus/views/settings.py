"""The parameters of view_node, each declared once, and the name of its topic."""

from __future__ import annotations

from swarm_consensus.core.settings.parameter import Parameter

# Relative to the node's namespace, since the markers show a single swarm.
MARKERS_TOPIC = 'swarm_markers'

VIEW_PARAMETERS: tuple[Parameter, ...] = (
    Parameter('autostart', True, 'Configure and activate at start, without a lifecycle manager.'),
    Parameter('swarm', '', 'Name of the swarm to show. Empty: the first one that is heard.'),
    Parameter(
        'frame_id',
        'map',
        'Frame of the markers: the one in which tasks and robots give their places.',
    ),
    Parameter(
        'odom',
        'odom',
        'Odometry topic (nav_msgs/Odometry) of each robot, relative to its namespace, for robots '
        'that take no tasks. Empty: none.',
    ),
    Parameter('period', 0.5, 'Time between two pictures.', 's', minimum=0.05, maximum=60.0),
    Parameter(
        'size',
        0.5,
        'Diameter of a robot in the picture. Everything else scales with it.',
        'm',
        minimum=0.01,
        maximum=1000.0,
    ),
)
