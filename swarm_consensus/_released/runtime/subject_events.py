"""Released import path."""

import sys

from swarm_consensus.core.subjects import messages

sys.modules[__name__] = messages
