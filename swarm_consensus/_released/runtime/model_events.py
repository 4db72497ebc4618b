"""Released import path."""

import sys

from swarm_consensus.features.models import messages

sys.modules[__name__] = messages
