"""Released import path."""

import sys

from swarm_consensus.features.event_log.client import values

sys.modules[__name__] = values
