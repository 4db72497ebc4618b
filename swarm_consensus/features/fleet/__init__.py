"""Robots that work: tasks, missions, routes and charging. A swarm that only decides needs none."""
