"""
The search of `make demo-gazebo`: real nodes in Gazebo, with the leader killed half-way.

`plan.py` lists the programs to start. `referee.py` runs alongside the swarm, starts the search and
scores the map. `swarm sim` then repeats the run with one robot.
"""
