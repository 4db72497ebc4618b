"""Released import path."""

import sys

from swarm_consensus.features.shared_state import messages

sys.modules[__name__] = messages
