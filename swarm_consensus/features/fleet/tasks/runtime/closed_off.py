"""Hands back a task that this robot cannot reach, because of closed floor or a taken place."""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.findings import first_seen
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.fleet.site.blockages import FloorState
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.fleet.tasks.protocol.itinerary import APPROACH
from swarm_consensus.features.fleet.tasks.runtime.distances import distances_of
from swarm_consensus.features.fleet.tasks.runtime.held_tasks import HeldTask
from swarm_consensus.features.fleet.tasks.runtime.work import TaskWork

CHECK_NS = SECOND
# A robot keeps a task that is closed off for this long, since an obstacle may only be passing.
PATIENCE_NS = 5 * SECOND


class ClosedOffTasks:
    """Watches the held tasks. A loaded robot keeps its transport, and right of way parks it."""

    def __init__(self, core: Core, work: TaskWork) -> None:
        self._work = work
        self._floor = core.shared(FloorState)
        self._distances = distances_of(core)
        self._due_ns = 0
        # Since when each held task has been closed off.
        self._since_ns: dict[str, int] = {}

    @property
    def waits(self) -> bool:
        """Whether the robot holds a task that is closed off, and so is busy for an unknown time."""
        return any(name in self._work.held for name in self._since_ns)

    def step(self, worker: Worker | None, now_ns: int, outputs: list[Output]) -> None:
        """Check the tasks if that is due."""
        if worker is None or self._floor.blocked is None:
            self._since_ns = {}
            return
        if now_ns < self._due_ns:
            return
        self._due_ns = now_ns + CHECK_NS
        reasons = {name: self._reason(worker, held) for name, held in self._work.held.items()}
        self._since_ns = first_seen(self._since_ns, filter(reasons.get, reasons), now_ns)
        for name, since_ns in self._since_ns.items():
            held = self._work.held[name]
            # An approach ends at once, so that no load is picked up that cannot be delivered.
            is_overdue = not held.step and now_ns - since_ns >= PATIENCE_NS
            if is_overdue or held.step == APPROACH:
                self._work.stop(held, reasons[name], outputs)

    def _reason(self, worker: Worker, held: HeldTask) -> str:
        """Return why a task is closed off, or ''."""
        if held.step != APPROACH and not self._floor.lacks_route:
            # The robot may have arrived, and then finishes its work.
            return ''
        task = held.planned or held.record.task
        obstruction = self._distances.obstruction(worker, task)
        return '' if obstruction is None else obstruction.text
