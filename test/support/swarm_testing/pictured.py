"""An observer's view of a swarm on virtual time."""

from __future__ import annotations

from swarm_consensus.core.decide.beliefs.messages import DecisionMade
from swarm_consensus.core.loop.values.events import StatusReport
from swarm_consensus.views.picture import Picture
from swarm_consensus.views.values import SwarmView
from swarm_testing.virtual_swarm import VirtualSwarm


def look(swarm: VirtualSwarm, picture: Picture | None = None) -> SwarmView:
    """Feed all published statuses and decisions to a `Picture` and return its view."""
    picture = picture or Picture()
    for time_ns, robot, output in swarm.told:
        if isinstance(output, StatusReport):
            picture.tell_status(output.status, time_ns)
        elif isinstance(output, DecisionMade):
            picture.tell_decision(robot, output.decision, time_ns)
    return picture.look(swarm.world.now_ns)
