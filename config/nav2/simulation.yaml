# Nav2 for one robot of the simulation; nav2_sim.launch.py fills in the robot's name.
# It agrees with fleet.yaml; other parameters have Nav2's defaults.
/**:
  ros__parameters: {use_sim_time: true}
/**/bt_navigator:
  ros__parameters:
    robot_base_frame: $(var robot)/base_link
    default_server_timeout: 1000  # ms; the default of 20 is too short beside a simulator
/**/planner_server:
  ros__parameters:
    planner_plugins: [GridBased]
    GridBased: {plugin: 'nav2_navfn_planner::NavfnPlanner', tolerance: 0.5}
/**/controller_server:
  ros__parameters:
    failure_tolerance: 0.3
    # The stock behaviour trees select the plugins by these names.
    goal_checker_plugins: [general_goal_checker]
    general_goal_checker: {plugin: 'nav2_controller::SimpleGoalChecker'}
    controller_plugins: [FollowPath]
    FollowPath:
      plugin: nav2_regulated_pure_pursuit_controller::RegulatedPurePursuitController
      desired_linear_vel: 0.5
      max_lookahead_dist: 0.6
      stateful: false
/**/velocity_smoother:
  ros__parameters: {velocity_timeout: 0.3}
/**/behavior_server:
  ros__parameters:
    local_frame: $(var robot)/odom
    robot_base_frame: $(var robot)/base_link
/**/local_costmap:
  ros__parameters:
    global_frame: $(var robot)/odom
    robot_base_frame: $(var robot)/base_link
    robot_radius: 0.22
    rolling_window: true
    width: 3
    height: 3
    resolution: 0.05
    plugins: [obstacle_layer, inflation_layer]
    obstacle_layer:
      plugin: nav2_costmap_2d::ObstacleLayer
      observation_sources: scan
      scan: {topic: scan, data_type: LaserScan, clearing: true, inf_is_valid: true, max_obstacle_height: 2.0}
    inflation_layer: {plugin: 'nav2_costmap_2d::InflationLayer', inflation_radius: 0.7, cost_scaling_factor: 3.0}
/**/global_costmap:
  ros__parameters:
    robot_base_frame: $(var robot)/base_link
    robot_radius: 0.22
    update_frequency: 1.0
    plugins: [static_layer, obstacle_layer, inflation_layer]
    static_layer: {plugin: 'nav2_costmap_2d::StaticLayer', map_topic: /floor_plan}
    obstacle_layer:
      plugin: nav2_costmap_2d::ObstacleLayer
      observation_sources: scan
      scan: {topic: scan, data_type: LaserScan, clearing: true, inf_is_valid: true, max_obstacle_height: 2.0}
    inflation_layer: {plugin: 'nav2_costmap_2d::InflationLayer', inflation_radius: 0.7, cost_scaling_factor: 3.0}
/**/collision_monitor:
  ros__parameters:
    base_frame_id: $(var robot)/base_link
    odom_frame_id: $(var robot)/odom
    cmd_vel_in_topic: cmd_vel_smoothed
    cmd_vel_out_topic: cmd_vel
    transform_tolerance: 0.2
    source_timeout: 1.0
    polygons: [footprint]
    footprint:
      type: polygon
      action_type: approach
      footprint_topic: local_costmap/published_footprint
      time_before_collision: 1.2
      min_points: 6
    observation_sources: [scan]
    scan: {type: scan, topic: scan}
