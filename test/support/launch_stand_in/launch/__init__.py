"""
A stand-in for `launch` 3.7, which comes only with a ROS 2 installation.

It has only the names and parameters that our launch files use, so any other is an error for mypy
and for the tests. Check an addition against the real source. It starts no process.
"""

from launch.launch_context import LaunchContext
from launch.launch_description import LaunchDescription

__all__ = ['LaunchContext', 'LaunchDescription']
