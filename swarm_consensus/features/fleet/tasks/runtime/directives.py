"""
Follows the orders of operators: ends the robot's work, directs its worker, and reports progress.

The runtime itself keeps the robot from tasks, so that holds for every worker. Only a worker that
follows `worker_directive`, or right of way, also moves the robot.
"""

from __future__ import annotations

import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.fleet.tasks.messages import DirectiveChanged
from swarm_consensus.features.fleet.tasks.protocol.allocation.distances import position
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.fleet.tasks.protocol.control_values import (
    OrderProgress,
    OrderState,
    RobotAction,
)
from swarm_consensus.features.fleet.tasks.protocol.directive import (
    FINISHES_WORK,
    Directive,
    DirectiveKind,
    DirectiveProgress,
    ParkingState,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import DISOWNED, DROPOFF, PICKUP
from swarm_consensus.features.fleet.tasks.protocol.operations import REASON_CHARACTERS_MAX
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.commands import CONTROLS
from swarm_consensus.features.fleet.tasks.runtime.descriptions import WorkerDescriptions
from swarm_consensus.features.fleet.tasks.runtime.held_tasks import HeldTask
from swarm_consensus.features.fleet.tasks.runtime.robot_searches import RobotSearches
from swarm_consensus.features.fleet.tasks.runtime.work import TaskWork
from swarm_consensus.features.fleet.tasks.settings import TaskSettings

PARKED = 'all robots are told to park'
# A robot within this distance of its drop-off may have begun to unload.
UNLOADING_M = 1.0
# A worker has this long to answer a directive.
ANSWER_NS = 5 * SECOND
REPORT_NS = SECOND


class WorkerDirectives:
    """
    The directive of one robot.

    :ivar directive: the one in force.
    """

    def __init__(self, core: Core, work: TaskWork, descriptions: WorkerDescriptions) -> None:
        self.directive = Directive()
        self._core = core
        self._state = with_tasks(core.state)
        self._robot = core.config.robot
        self._work = work
        self._descriptions = descriptions
        self._grace_ns = core.config.of(TaskSettings).park_grace_ns
        self._searches = core.shared(RobotSearches)
        self._parking = core.shared(ParkingState)
        # When the directive was published; None before the first one of this boot.
        self._published_ns: int | None = None
        # When this robot learnt that all must park; None while they need not.
        self._parked_ns: int | None = None
        self._report_due_ns = 0

    @property
    def has_order(self) -> bool:
        """Whether the robot must take no new work."""
        return bool(self._state.controls.order_index(self._robot))

    def follow_log(self, outputs: list[Output]) -> None:
        """Pause or resume the steps of missions, before any of them can start."""
        interlock = self._core.interlock
        parked = PARKED if self._state.controls.parked else ''
        if parked != interlock.parked:
            interlock.parked = parked
            interlock.on_change(outputs)

    def step(
        self, worker: Worker | None, worker_alive: bool, now_ns: int, outputs: list[Output]
    ) -> None:
        """Do what is due."""
        self.follow_log(outputs)
        self._end_work(worker, now_ns, outputs)
        directive = self._wanted()
        raft = self._core.raft
        # A robot that has restarted applies old orders first.
        is_current = raft.has_quorum and self._state.index >= raft.leader_commit
        is_due = is_current if self._published_ns is None else directive != self.directive
        if is_due:
            self.directive = directive
            self._published_ns = now_ns
            self._parking.is_ordered = directive.kind.parks
            self._parking.has_order = bool(directive.order)
            self._parking.progress = None
            outputs.append(DirectiveChanged(directive))
        if self.has_order and self._published_ns is not None and now_ns >= self._report_due_ns:
            is_overdue = now_ns - self._published_ns >= ANSWER_NS
            self._report(self._progress(worker_alive, is_overdue), now_ns)

    def _end_work(self, worker: Worker | None, now_ns: int, outputs: list[Output]) -> None:
        controls = self._state.controls
        if controls.parked is None:
            self._parked_ns = None
        elif self._parked_ns is None:
            self._parked_ns = now_ns
        row = controls.orders.get(self._robot)
        for held in self._work.held.values():
            if self._parked_ns is not None:
                has_time = now_ns - self._parked_ns < self._grace_ns
                if not (has_time and _handles_load(held, worker)):
                    self._work.stop(held, PARKED, outputs)
            elif row and row.order.hand_back and held.step not in (PICKUP, DROPOFF):
                self._work.stop(held, f'an operator has called {self._robot} away', outputs)

    def _wanted(self) -> Directive:
        controls = self._state.controls
        book = self._state.tasks
        if self._work.under_way:
            return Directive()
        if controls.parked:
            return Directive(DirectiveKind.PARK_ALL, controls.parked.index)
        if load := book.loads.get(self._robot):
            trip = book.itineraries[load]
            if controls.awaits_confirmation(book, load):
                return Directive(DirectiveKind.WAIT_AT, place=trip.place)
            if trip.resumable and book.live[load].reason != DISOWNED:
                return Directive()
        row = controls.orders.get(self._robot)
        if row is None or self._work.held or (self._searches.busy and not row.order.hand_back):
            return Directive()
        if row.order.place is not None:
            return Directive(DirectiveKind.GO_TO, row.index, row.order.place)
        charges = row.order.action is RobotAction.CHARGE
        return Directive(DirectiveKind.CHARGE if charges else DirectiveKind.PARK, row.index)

    def _progress(self, worker_alive: bool, is_overdue: bool) -> DirectiveProgress:
        if not self.directive.order:
            return DirectiveProgress(OrderState.UNDER_WAY, FINISHES_WORK)
        condition = self._descriptions.condition
        states = {self.directive.code(state): state for state in OrderState}
        reported = states.get(condition.code) if worker_alive else None
        if reported in (OrderState.ARRIVED, OrderState.FAILED):
            return DirectiveProgress(states[condition.code], condition.reason)
        on_route = self._parking.progress
        if on_route and on_route.state is OrderState.ARRIVED:
            return on_route
        if self._core.interlock.stopped:
            return DirectiveProgress(OrderState.FAILED, 'a stop holds the robot')
        if reported:
            return on_route or DirectiveProgress(reported, condition.reason)
        if not is_overdue:
            return DirectiveProgress(OrderState.UNDER_WAY, 'it has the order')
        if worker_alive and condition.reason:
            return DirectiveProgress(OrderState.FAILED, condition.reason)
        text = 'its worker does not follow such orders' if worker_alive else 'it has no live worker'
        return on_route or DirectiveProgress(OrderState.FAILED, text)

    def _report(self, progress: DirectiveProgress, now_ns: int) -> None:
        controls = self._state.controls
        text = progress.text[:REASON_CHARACTERS_MAX]
        report = OrderProgress(self._robot, controls.order_index(self._robot), progress.state, text)
        if report != controls.progress(self._robot):
            self._report_due_ns = now_ns + REPORT_NS
            self._core.proposals.propose(CONTROLS, report, lambda outcome: None)


def _handles_load(held: HeldTask, worker: Worker | None) -> bool:
    """Return whether the robot may be loading or unloading, which is better not interrupted."""
    if not held.going or worker is None:
        return False
    is_there = math.dist(position(worker), position(held.record.task)) <= UNLOADING_M
    return held.step == PICKUP or (held.step == DROPOFF and is_there)
