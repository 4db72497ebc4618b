"""
Simulation and invariants of task allocation while robots drive, work, crash and disconnect.

The robots are real runtimes in a `World`. `crew.py` simulates the user's node on each robot;
`storm.py` injects faults and checks the invariants.
"""
