"""
Demo in which robots keep a formation round a moving target (`swarm demo-formation`).

Each robot is a consensus_node and the program `examples/formation.py`, as processes over DDS. This
package is only their surroundings: it simulates sensors and bases, causes the faults and keeps
score. The robots never receive the true position of the target.
"""
