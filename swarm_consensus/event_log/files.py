"""Released import path."""

import sys

from swarm_consensus.features.event_log.store import files

sys.modules[__name__] = files
