"""Released import path."""

import sys

from swarm_consensus.core.settings import compose

sys.modules[__name__] = compose
