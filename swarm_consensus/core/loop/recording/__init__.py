"""
Recording and replay of a robot.

A runtime is fully determined by its settings, its restored storage, its random seed and, for each
call, the inputs, clock readings and rejected disk writes. All of these are recorded while the robot
runs. On replay the runtime must produce the same frames and responses; any difference beyond
rounding (rounded.py) means that something has changed.

Only the code that wrote a recording runs it again (origin.py). Any other reads it (content.py).
"""
