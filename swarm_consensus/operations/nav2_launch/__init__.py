"""
Adapts the nodes of a user's Nav2 launch file to a robot of swarm.yaml. No ROS.

It works on the nodes' final command lines, so it does not matter how a vendor's launch file finds
or rewrites its parameters. `adaptation.py` is the entry; docs/nav2.md lists the changes.
"""
