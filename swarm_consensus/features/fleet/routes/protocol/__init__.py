"""The route table, the planner and the agent, without ROS."""
