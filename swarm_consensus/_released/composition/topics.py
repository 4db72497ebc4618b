"""Released import path."""

import sys

from swarm_consensus.core.graph import topics

sys.modules[__name__] = topics
