"""Released import path."""

import sys

from swarm_consensus.core.processes import parameter_file

sys.modules[__name__] = parameter_file
