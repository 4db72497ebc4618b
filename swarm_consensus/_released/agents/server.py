"""Released import path."""

import sys

from swarm_consensus.features.agents.assistant import server

sys.modules[__name__] = server
