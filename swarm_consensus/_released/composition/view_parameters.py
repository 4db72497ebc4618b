"""Released import path."""

import sys

from swarm_consensus.views import settings

sys.modules[__name__] = settings
