"""The age of evidence in the queues of the loop, and the validity of its answers."""
