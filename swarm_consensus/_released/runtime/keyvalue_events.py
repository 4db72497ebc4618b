"""Released import path."""

import sys

from swarm_consensus.features.keyvalue import messages

sys.modules[__name__] = messages
