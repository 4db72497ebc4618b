"""Manifest of the simulated worlds."""

from swarm_consensus.core.base.graph.access import READ_STATUS, newest
from swarm_consensus.core.base.graph.name import topic
from swarm_consensus.core.manifest import Executable, Manifest

SIM_NODE = 'sim_node'
GAZEBO_NODE = 'gazebo_node'
GAZEBO_BRIDGE = 'gazebo_bridge'

MANIFEST = Manifest(
    name='simulation',
    schema='node.simulated:SCHEMA',
    executables=(
        Executable(
            SIM_NODE,
            'node.sim_node',
            validator='node.settings:validate',
            publishes=(
                'odom',
                'radio_links',
                'battery_state',
                'scan',
                'pose',
                'amcl_pose',
                'cmd_vel_in',
                'tf',
                'tf_static',
                'diagnostics',
            ),
            subscribes=('cmd_vel', 'speed_limit'),
            services=('navigate_to_pose', 'follow_path'),
        ),
        Executable(GAZEBO_NODE, 'gazebo.gazebo_node'),
        Executable(GAZEBO_BRIDGE, 'gazebo.gazebo_bridge'),
    ),
    names=(
        topic(
            'odom',
            'nav_msgs/msg/Odometry',
            'Odometry of the base, for velocity_gate and the markers.',
            overridable=False,
            rank=39,
            stations=newest(READ_STATUS),
        ),
    ),
)
