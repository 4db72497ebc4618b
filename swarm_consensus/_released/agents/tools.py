"""Released import path."""

import sys

from swarm_consensus.features.agents.assistant import tools

sys.modules[__name__] = tools
