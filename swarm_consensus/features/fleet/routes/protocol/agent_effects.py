"""The outputs of a route agent: its status, and the effects that the runtime carries out."""

from __future__ import annotations

from dataclasses import dataclass

from swarm_consensus.features.fleet.routes.protocol.operations import RouteOperation, RouteProgress
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.routes.protocol.plans import RouteQuery


@dataclass(frozen=True)
class AgentStatus:
    """A robot's phase, the robots that it waits for, and why it has no route."""

    phase: RoutePhase
    waits_for: tuple[str, ...] = ()
    reason: str = ''


@dataclass(frozen=True)
class Propose:
    """Propose an operation. If it has a ticket, answer once with `on_result`."""

    operation: RouteOperation
    ticket: int | None = None


@dataclass(frozen=True)
class PlanWanted:
    """Plan against the view of this step, and answer once with `on_plan`."""

    ticket: int
    request: RouteQuery


@dataclass(frozen=True)
class SendProgress:
    """Send a report to the leader. It may be lost."""

    report: RouteProgress


AgentEffect = Propose | PlanWanted | SendProgress
