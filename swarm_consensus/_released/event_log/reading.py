"""Released import path."""

import sys

from swarm_consensus.features.event_log.store import reading

sys.modules[__name__] = reading
