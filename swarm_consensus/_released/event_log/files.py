"""Released import path."""

import sys

from swarm_consensus.core.storage import files

sys.modules[__name__] = files
