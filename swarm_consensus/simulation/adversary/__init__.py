"""
Adversarial simulation of the agreement. The adversary sees all messages, orders them, delays them
without bound, restarts honest robots, and controls up to f lying robots.

The seed determines the run (arena.py): plan.py chooses the swarm, the network schedule (styles.py,
follow_*.py) and the liars' strategies (liars.py); checks.py verifies the guarantees, independently
of the code under test. Each robot is the `CommonSubset` of features/agreed/protocol with a disk
(robot.py).
"""
