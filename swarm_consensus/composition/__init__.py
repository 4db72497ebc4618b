"""
Swarm composition: swarm.yaml -> a validated `Swarm` -> a list of node specifications.

The launch files turn that list into launch actions, and `swarm up` turns it into processes; neither
adds logic of its own. Every node parameter is declared here once, for rclpy, swarm.yaml, the
default YAML and docs/parameters.md.

This package imports only the standard library, pyyaml, `decision` and `protocols`, never ROS.
Configuration errors are collected and reported together, each with its file, line, cause and a
suggested fix.
"""
