"""Explains the work of the swarm from one robot's applied log."""

from __future__ import annotations

from dataclasses import replace
import shlex

from swarm_consensus.core.base.reasons import CARRIER_AWAY
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.proposals import OperationKind
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.fleet.site.blockages import FloorState
from swarm_consensus.features.fleet.tasks.protocol.absence import absence
from swarm_consensus.features.fleet.tasks.protocol.explainer import WorkExplainer
from swarm_consensus.features.fleet.tasks.protocol.itinerary import PICKUP
from swarm_consensus.features.fleet.tasks.protocol.operations import TaskResult
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.distances import distances_of, fleet_distances
from swarm_consensus.features.fleet.tasks.runtime.repeats import possible_repeats
from swarm_consensus.features.fleet.tasks.settings import TaskSettings

# Explanations are rare, so they may compute as many paths as this many steps of bidding.
EXPLAIN_STEPS = 4


def explainer(core: Core, now_ns: int) -> WorkExplainer:
    """Return an explainer that is valid until the next log entry is applied."""
    state = with_tasks(core.state)
    return WorkExplainer(
        state.tasks,
        state.roster,
        now_ms=state.keyvalue.leases.time_ms,
        alive={core.config.robot, *core.members.alive(now_ns)},
        members=core.log_members.robots,
        distances=fleet_distances(core),
        aging_ms=core.config.of(TaskSettings).aging_ns // MILLISECOND,
        repeats=possible_repeats(state),
        controls=state.controls,
        position_of=core.shared(FloorState).position_of,
    )


def unreachable_warning(core: Core, index: int) -> str:
    """Return why no robot can reach the task that a log entry has added, or ''."""
    record = with_tasks(core.state).tasks.added_at(index)
    if record is None or not distances_of(core).digest:
        return ''
    return explainer(core, core.sender.now_ns).unreachable(record)


class _WarningKinds(dict[OperationKind, OperationKind]):
    """Cache of `with_warning`; it is needed because proposals compare kinds by identity."""


def with_warning(core: Core, kind: OperationKind) -> OperationKind:
    """Return a kind whose response says if the task that it has added is unreachable."""

    def response(key: int, status: Status, reason: str, result: TaskResult | None) -> Output:
        if status is Status.DECIDED and result is not None:
            reason = unreachable_warning(core, result.index) or reason
        return kind.response(key, status, reason, result)

    if not distances_of(core).digest:
        return kind
    return core.shared(_WarningKinds).setdefault(kind, replace(kind, response=response))


def carrier_absence(core: Core, task: str) -> str:
    """Return that the robot of a transport is away from where it awaits a confirmation, or ''."""
    state = with_tasks(core.state)
    if not state.controls.is_held_back(state.tasks, task):
        return ''
    trip = state.tasks.itineraries[task]
    return absence(state.roster, trip, core.shared(FloorState).position_of(trip.carrier))


def confirmation_refusal(core: Core, task: str) -> str:
    """Return why a step must not be confirmed now, or ''."""
    away = carrier_absence(core, task)
    if not away:
        return ''
    resolution = 'on-robot' if with_tasks(core.state).tasks.step_of(task) == PICKUP else 'delivered'
    return CARRIER_AWAY.format(absence=away, task=shlex.quote(task), resolution=resolution)
