"""
Human-readable snapshots of a swarm, built from the robots' reports.

`live/` receives the reports from ROS, `console/` serves them to a browser, and `top/` shows them in
a terminal. All input comes from other processes, so it is bounded and never assumed to be
consistent; contradictions are displayed as such.
"""
