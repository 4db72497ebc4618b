"""Three robots in one ROS graph: decisions, data and work."""
