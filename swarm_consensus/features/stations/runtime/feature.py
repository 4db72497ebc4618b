"""The calls of stations in a robot's loop."""

from swarm_consensus.core.runtime.features import Feature


class StationsFeature(Feature):
    """Accepts the calls of stations."""
