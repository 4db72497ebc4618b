"""Released import path."""

import sys

from swarm_consensus.views.live import access

sys.modules[__name__] = access
