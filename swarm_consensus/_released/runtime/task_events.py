"""Released import path."""

import sys

from swarm_consensus.features.tasks import messages

sys.modules[__name__] = messages
