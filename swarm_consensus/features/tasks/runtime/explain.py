"""Explains the work of the swarm from one robot's applied log."""

from __future__ import annotations

from swarm_consensus.core.runtime.core import Core
from swarm_consensus.features.tasks.protocol.explainer import WorkExplainer
from swarm_consensus.features.tasks.protocol.roster import ROSTER_FORMAT


def explainer(core: Core, now_ns: int) -> WorkExplainer:
    """Return an explainer that is valid until the next log entry is applied."""
    state = core.state
    alive = {core.config.robot, *core.members.alive(now_ns)}
    now_ms = state.keyvalue.leases.time_ms
    members, complete = core.log_members.robots, state.format >= ROSTER_FORMAT
    return WorkExplainer(state.tasks, state.roster, now_ms, alive, members, complete)
