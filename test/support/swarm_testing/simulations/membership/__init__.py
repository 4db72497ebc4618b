"""
Membership simulation on virtual time: one real `Swim` per robot, over a lossy radio.

The seed determines the run: air.py simulates robots, radio and time, storm.py injects faults, and
checks.py verifies the guarantees.
"""
