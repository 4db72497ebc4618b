"""
Many robots in one process on virtual time: the real runtime over a faulty network and disk.

The seed determines the run: every choice comes from a `random.Random` seeded with it, and nothing
here depends on a clock, thread timing or hash order.
"""
