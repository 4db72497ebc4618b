"""
Conversion of image detections to located objects with a calibrated uncertainty.

This package uses numpy and scipy, but no ROS, clocks or threads. Messages and times are passed as
plain numbers. Unusable input raises a PerceptionError that names its diagnostics counter. Lengths
are in metres, angles in radians, and axes follow REP-103: x right, y down and z forward in a
camera's optical frame; x forward and z up elsewhere.
"""
