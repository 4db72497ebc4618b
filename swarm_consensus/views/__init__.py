"""
Human-readable snapshots of a swarm, built from the robots' reports and rendered as text.

Package rules: values in, values out; no ROS, clock (callers pass the time), thread or file. All
input comes from other processes, so it is bounded and never assumed to be consistent;
contradictions are displayed as such.
"""
