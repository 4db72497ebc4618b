"""
Seeded swarms whose disks are emptied, however many, and in which a robot may never start.

Raft's invariants (checks/invariants.py) hold only while most disks survive. Beyond that, robots
that know nothing of a log may begin another, so checker.py has rules of its own.
"""
