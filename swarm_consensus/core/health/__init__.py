"""Findings: what is wrong with a robot, a machine or a swarm, and how to fix it."""
