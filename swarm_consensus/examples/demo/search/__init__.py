"""
Demo in which robots search with cameras and agree on a map of objects (`swarm sim`).

`eyes.py` detects objects, `driver.py` drives to tasks, `robot.py` joins them as the user nodes of
one robot, `mission.py` runs everything in one process, and `report.py` reports the results. The
object map, the decisions, the search and the second looks come from the swarm.
"""
