"""Released import path."""

import sys

from swarm_consensus.features.event_log.protocol import records

sys.modules[__name__] = records
