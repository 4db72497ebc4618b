"""Released import path."""

import sys

from swarm_consensus.simulation import robot_settings

sys.modules[__name__] = robot_settings
