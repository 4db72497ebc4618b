"""
The search of `make demo-gazebo`: real nodes in Gazebo, with the leader killed half-way.

`plan.py` lists the programs to start. `referee.py` runs alongside the swarm, adds the tasks and
scores the map.
"""
