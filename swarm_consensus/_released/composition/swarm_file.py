"""Released import path."""

import sys

from swarm_consensus.core.settings import swarm_file

sys.modules[__name__] = swarm_file
