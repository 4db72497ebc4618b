"""The ROS node and its parts."""

from swarm_consensus.core.ros.patches.interface_imports import import_types_on_use

# This must run before the modules of the node import their message types.
import_types_on_use()
