"""
`swarm init --from-robot`: derives the settings of swarm.yaml from a running robot.

`reader.py` uses ROS to take a `RobotSnapshot`, and `survey.py` derives the settings from that.
"""
