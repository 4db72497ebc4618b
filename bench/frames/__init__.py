"""The cost of a camera frame, and the plain node that is its baseline."""
