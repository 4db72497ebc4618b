"""
Human-readable snapshots of a swarm, built from the robots' reports and rendered as text.

Except in `live/`, values go in and out; there is no ROS, clock, thread or file. All input comes
from other processes, so it is bounded and never assumed to be consistent; contradictions are
displayed as such.
"""
