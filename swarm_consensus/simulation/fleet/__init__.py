"""Robots that drive to tasks in virtual time: real runtimes and workers, and kinematic bodies."""
