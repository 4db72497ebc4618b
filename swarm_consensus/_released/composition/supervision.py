"""Released import path."""

import sys

from swarm_consensus.core.processes import supervision

sys.modules[__name__] = supervision
