"""Released import path."""

import sys

from swarm_consensus.core.membership import messages

sys.modules[__name__] = messages
