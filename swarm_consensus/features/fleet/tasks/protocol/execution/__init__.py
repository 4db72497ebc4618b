"""
Task execution on one robot: availability, driving to the location and doing the work.

The caller supplies monotonic time in ns and calls the navigator and the work steps. These objects
only decide what to call and evaluate the results.
"""
