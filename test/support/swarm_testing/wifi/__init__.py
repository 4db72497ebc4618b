"""
A swarm with cameras and timed decisions on one access point, on the fast model or on ns-3.

`run.measure(Workload(robots=20))` returns the `Figures` of one run on the fast model.
"""
