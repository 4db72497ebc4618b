"""
Nodes that execute tasks for the swarm, using only the public client.

Their decision logic is in features/fleet/tasks/protocol/execution; this package makes the ROS calls
and reports the results.
"""
