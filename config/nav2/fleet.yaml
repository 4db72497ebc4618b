# Nav2 parameters for right of way, to lay over your own file; see docs/nav2.md.
#
# It selects no plugin and sets no speed, so your plugin lists and your robot's limits stay as they
# are. The sections have the ids of Nav2's stock file. "Stock" marks a value that only undoes a change.
# nav2_robot.launch.py follows your ids and keeps your stricter values. Without that launch file,
# rename the sections and delete such lines yourself.
/**/amcl:
  ros__parameters:
    # A robot holds floor as wide as its pose is uncertain. Together, these lower the standard
    # deviation from about 0.35 m to 0.05 m. Keep larger alphas if your odometry is poor.
    laser_model_type: likelihood_field_prob  # the stock model barely tells particles apart
    alpha1: 0.05  # noise of rotation, from rotation
    alpha2: 0.05  # noise of rotation, from translation
    alpha3: 0.05  # noise of translation, from translation
    alpha4: 0.05  # noise of translation, from rotation
    alpha5: 0.05  # noise of sideways motion; only for an omnidirectional base
/**/controller_server:
  ros__parameters:
    failure_tolerance: 0.3  # stock; an obstacle is reported within this many seconds
    progress_checker:
      required_movement_radius: 0.5  # stock; a robot of 0.1 m/s covers it in half the allowance
      movement_time_allowance: 10.0  # stock; a turn on the spot takes up to 4 s without progress
    general_goal_checker:
      xy_goal_tolerance: 0.25  # stock; route_driver extends its paths by this, up to 0.5 m
      yaw_goal_tolerance: 0.25  # stock; a robot that sets off 0.5 rad askew leaves its path by 0.1 m
    # A controller reads only its own parameters, so this section serves both.
    FollowPath:
      # Regulated Pure Pursuit
      lookahead_dist: 0.6  # stock; a longer one cuts bends by more than the held floor allows
      max_lookahead_dist: 0.6  # the same limit, if the lookahead grows with the speed
      use_rotate_to_heading: true  # stock; the robot turns on the spot at sharp corners
      use_collision_detection: true  # stock; the robot stops before an obstacle
      stateful: false  # otherwise it can sway before the end of a path when AMCL corrects the pose
      # MPPI
      PathAlignCritic:
        enabled: true  # stock; only this critic keeps the robot on its path
        offset_from_furthest: 20  # stock; that pose of a path must lie within the horizon
      GoalAngleCritic:
        enabled: true  # stock; this critic turns the robot on the spot
/**/local_costmap:
  ros__parameters:
    # Delete both if yours is larger: MPPI needs twice its horizon, which is over 3 m above 0.53 m/s.
    width: 3  # stock; the controller sees only the part of its path that lies in the costmap
    height: 3  # stock; as the width
    # A robot that has passed otherwise stays in the costmap wherever no wall is in range behind it.
    voxel_layer: {scan: {inf_is_valid: true}}  # rename it if yours is an obstacle_layer
    # A robot that is inside a keepout zone otherwise cannot leave it. Nav2 1.3.5 lacks both.
    keepout_filter: {override_lethal_cost: true, lethal_override_cost: 200}
/**/global_costmap:
  ros__parameters:
    keepout_filter: {override_lethal_cost: true, lethal_override_cost: 200}  # for the planner
/**/velocity_smoother:
  ros__parameters:
    velocity_timeout: 0.3  # with the stock 1 s, a robot drives on for 0.55 m if its controller dies
