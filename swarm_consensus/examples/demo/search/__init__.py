"""
Demo in which robots search with cameras and agree on a map of objects (`swarm sim`).

`eyes.py` detects objects, `robot.py` plays the user nodes of one robot, `mission.py` runs
everything in one process, and `report.py` reports the results. The object map, the decisions, the
search and the second looks come from the swarm.
"""
