"""Released import path."""

import sys

from swarm_consensus.views.live import server

sys.modules[__name__] = server
