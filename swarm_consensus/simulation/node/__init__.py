"""
The embedded simulator as a ROS node, with the same interface as the Gazebo bridge.

`world.py` paces the simulation, `messages.py` builds the sensor messages, and `sim_node.py` is the
node. `navigation.py` drives the robots to their goals using `trip.py` and `pilot.py`, which do not
need ROS.
"""
