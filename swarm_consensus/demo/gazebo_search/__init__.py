"""
The search of `make demo-gazebo`: real nodes in Gazebo, with the leader killed half-way.

`plan.py` says what to start. `referee.py` runs beside the swarm, adds the tasks and scores the map.
"""
