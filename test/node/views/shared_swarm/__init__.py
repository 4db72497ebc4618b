"""Tests of views that neither kill nor reconfigure a robot, on one swarm."""
