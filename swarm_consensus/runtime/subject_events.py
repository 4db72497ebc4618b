"""Released import path."""

import sys

from swarm_consensus.core.decisions import messages

sys.modules[__name__] = messages
