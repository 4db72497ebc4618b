"""Released import path."""

import sys

from swarm_consensus.simulation.node import simulated

sys.modules[__name__] = simulated
