"""Released import path."""

import sys

from swarm_consensus.features.missions import messages

sys.modules[__name__] = messages
