"""Released import path."""

import sys

from swarm_consensus.features.missions.node import activities

sys.modules[__name__] = activities
