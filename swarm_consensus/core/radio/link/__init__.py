"""The carriers of frames for a robot whose ROS graph stays on the robot, and for stations."""
