"""
State machine for mission histories and the operations on them.

The state depends only on the sequence of operations and on committed time. It is independent of
mission code (`engine/`): workers submit the commands, and external events (timeouts, robot
failures, finished children) are applied here identically on every robot.
"""
