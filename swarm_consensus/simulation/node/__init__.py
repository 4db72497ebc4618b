"""
The embedded simulator as a ROS node, with the same interface as the Gazebo bridge.

`world.py` paces the simulation, `messages.py` builds the sensor messages, and `sim_node.py` is the
node. `navigation.py` drives the robots to their goals with the Nav2 model, which
`nav2_server.py` serves; `trip.py` and `pilot.py` steer, and do not need ROS.
"""
