"""
A swarm in Gazebo, with or without a ROS installation.

`plan.py` turns a swarm.yaml into files and processes: the server, a bridge (`ros_gz_bridge`, or
`gazebo_bridge.py`), and `gazebo_node.py`, which adds localization, radio and navigator.
"""
