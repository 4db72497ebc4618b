"""The ROS names that swarm.yaml can change, and their renaming."""
