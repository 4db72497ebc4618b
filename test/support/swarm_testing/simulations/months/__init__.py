"""
Months of work with a power-off every night: real runtimes and stores, on virtual time.

    unshare --map-root-user --mount python -m swarm_testing.simulations.months DIR --seed 1

It needs a process of its own: it lowers the package's limits, and mounts a small disk per robot.
"""
