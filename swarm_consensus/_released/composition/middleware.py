"""Released import path."""

import sys

from swarm_consensus.core.processes import middleware

sys.modules[__name__] = middleware
