"""
Frames between robots: packing, checks, loss repair, and the carriers.

Only `link/` uses ROS, a clock, sockets or threads. Invalid data from a peer never raises outside
this package; it is counted and dropped.
"""
