"""Released import path."""

from swarm_consensus.features.shared_state.messages import *  # noqa: F403
from swarm_consensus.features.shared_state.messages import SharedKeyChange

SharedEvent = SharedKeyChange
