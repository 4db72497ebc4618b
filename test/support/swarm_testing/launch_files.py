"""The arguments of the launch files; test_launch_descriptions.py checks this table."""

SWARM_ARGUMENTS = 'swarm_file robots robot guests use_sim_time simulation log_level respawn view'
# The required arguments of each file, and all its arguments.
ARGUMENTS = {
    'gazebo': (
        '',
        'swarm_file world model bridge map_frame tasks headless '
        'robots robot guests log_level respawn view',
    ),
    'nav2_gated': ('', 'namespace cmd_vel_in bringup swarm_file'),
    'nav2_robot': (
        'swarm_file robot',
        'swarm_file robot bringup params_file localization_bringup localization_params_file '
        'initial_pose fleet_params_file',
    ),
    'nav2_sim': ('robot', 'robot namespace cmd_vel_in params_file swarm_file'),
    'robot': ('robot', SWARM_ARGUMENTS),
    'sim': ('', SWARM_ARGUMENTS),
    'station': ('swarm_file', 'swarm_file name log_level respawn view'),
    'swarm': ('', SWARM_ARGUMENTS),
}
