"""
Task handling on one robot: bids for tasks, claims them and stops in time.

Robots allocate tasks by exchanging non-binding bids (features/fleet/tasks/protocol/allocation). A
robot that has been the apparent winner for long enough proposes an award, and starts only once the
award is committed.

The guarantee that two robots never execute the same task relies on the robot's duty (duty.py):
the user's node is told to stop `stop_ns` before the duty expires. A robot that is disconnected or
whose log is stalled is therefore at rest before others can get its tasks.

Tasks awarded to an earlier boot are also tracked. The user's node is told to stop them and reports
their outcomes.

`TaskFeature` connects these parts, each of which owns its state:

- local_worker.py: whether the worker is on duty, paused, silent or shutting down
- descriptions.py: this robot's row in the worker roster
- duty.py: the lease that lets the robot hold tasks
- offers.py and bidding.py: the tasks for which the robot bids, and its bids
- claims.py: the proposal of an award
- work.py: the tasks that the robot holds
- closed_off.py: those of them that it cannot reach
- handover.py: those of them that another robot reaches sooner
- directives.py: the orders of operators
- next_leg.py: where they take the robot next
- late_reports.py and loads.py: outcomes and loads that outlive an award
- load_memory.py and repeats.py: loads about which the log may be wrong
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.log.state.replicated import Applied
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature, ticks_until
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.features.fleet.tasks.messages import (
    DrainRequest,
    ExplainRequest,
    TaskChanged,
    TaskInput,
    TaskRequest,
    TasksRequest,
    TermsRequest,
    WorkerConditionUpdate,
    WorkerInput,
    WorkerPause,
    WorkerUpdate,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.messages import Bids, Message
from swarm_consensus.features.fleet.tasks.protocol.control_values import ControlResult
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.bidding import TaskBidding
from swarm_consensus.features.fleet.tasks.runtime.claims import TaskClaims
from swarm_consensus.features.fleet.tasks.runtime.closed_off import ClosedOffTasks
from swarm_consensus.features.fleet.tasks.runtime.descriptions import WorkerDescriptions
from swarm_consensus.features.fleet.tasks.runtime.directives import WorkerDirectives
from swarm_consensus.features.fleet.tasks.runtime.distances import distances_of
from swarm_consensus.features.fleet.tasks.runtime.duty import TaskDuty
from swarm_consensus.features.fleet.tasks.runtime.explain import EXPLAIN_STEPS, explainer
from swarm_consensus.features.fleet.tasks.runtime.explain_pages import ExplainedPages
from swarm_consensus.features.fleet.tasks.runtime.findings import TaskFindings
from swarm_consensus.features.fleet.tasks.runtime.handover import TaskHandover
from swarm_consensus.features.fleet.tasks.runtime.held_tasks import worker_to_come
from swarm_consensus.features.fleet.tasks.runtime.late_reports import LateReports
from swarm_consensus.features.fleet.tasks.runtime.load_memory import LoadMemory
from swarm_consensus.features.fleet.tasks.runtime.loads import LoadRecovery
from swarm_consensus.features.fleet.tasks.runtime.local_worker import LocalWorker
from swarm_consensus.features.fleet.tasks.runtime.next_leg import NextLeg
from swarm_consensus.features.fleet.tasks.runtime.repeats import repeat_findings
from swarm_consensus.features.fleet.tasks.runtime.requests import propose_change, read_tasks
from swarm_consensus.features.fleet.tasks.runtime.robot_searches import RobotSearches
from swarm_consensus.features.fleet.tasks.runtime.work import TaskWork

# Polling interval at which an idle robot detects timeouts, such as a silent worker.
POLL_NS = 100 * MILLISECOND


class TaskFeature(Feature):
    """Runtime feature for tasks."""

    dormant = True

    def __init__(self, core: Core) -> None:
        self._core = core
        self._config = core.config
        self._state = with_tasks(core.state)
        self._distances = distances_of(core)
        self._searches = core.shared(RobotSearches)
        self._bidding = TaskBidding(core)
        self._memory = LoadMemory(core)
        self._descriptions = WorkerDescriptions(core, self._memory)
        self._claims = TaskClaims(core, self._bidding.bidder, self._descriptions.propose)
        self._duty = TaskDuty(core)
        self._late = LateReports(core)
        self._work = TaskWork(core, self._duty, self._late, self._descriptions, self._memory)
        self._closed_off = ClosedOffTasks(core, self._work)
        self._handover = TaskHandover(core, self._work)
        self._directives = WorkerDirectives(core, self._work, self._descriptions)
        self._next_leg = core.shared(NextLeg)
        self._loads = LoadRecovery(core, self._late)
        self._local = LocalWorker(
            core,
            duty=self._duty,
            work=self._work,
            descriptions=self._descriptions,
            reports=self._bidding.reports,
        )
        self._task_findings = TaskFindings(core)
        self._pages = ExplainedPages(core)
        # Until this time, `step` may skip its work while the held tasks run undisturbed. A request
        # or a changed task resets it to 0.
        self._rest_until_ns = 0
        # An order may be the reason why the feature is loaded.
        self.dormant = not self._directives.has_order

    def on_boot(self) -> None:
        """Take over the tasks of the restored book."""
        self._take_over_book([])

    # -- inputs ------------------------------------------------------------------------------------

    def handle(self, request: TaskInput, now_ns: int, outputs: list[Output]) -> None:
        """Process a user request or a worker update."""
        self._rest_until_ns = 0
        if isinstance(request, DrainRequest):
            self._local.drain(request, now_ns, outputs)
            return
        if self._core.log_members.is_guest and isinstance(request, WorkerInput):
            # Duties are recorded in the log, in which a guest does not take part.
            self._local.warn_guest(outputs)
            return
        self.dormant = False
        if isinstance(request, TaskRequest | TermsRequest):
            propose_change(self._core, request, now_ns, outputs)
        elif isinstance(request, TasksRequest):
            outputs.append(read_tasks(self._core, request))
        elif isinstance(request, ExplainRequest):
            self._pages.begin(request, now_ns, outputs)
        elif isinstance(request, WorkerConditionUpdate):
            self._descriptions.note_condition(request, now_ns)
        elif isinstance(request, WorkerUpdate | WorkerPause) and self._directives.directive.order:
            self._local.update(None, now_ns, outputs, paused=True)
            # A mission keeps its robot during "park all", and loses it to any other order.
            self._searches.given_back = not self._directives.directive.is_for_all
        elif isinstance(request, WorkerUpdate):
            worker = None if self._memory.unknown_load else request.worker
            self._local.update(worker, now_ns, outputs)
        elif isinstance(request, WorkerPause):
            self._local.update(None, now_ns, outputs, paused=True)
        else:
            self._work.note_end(request)

    def receive(
        self, receipt: Receipt[object], message: Message, now_ns: int, outputs: list[Output]
    ) -> None:
        """Process a message from a peer's bidder."""
        self.dormant = False
        if isinstance(message, Bids):
            self._claims.note_bids(message)
        self._bidding.bidder.receive(receipt.sender, message)

    # -- the log ----------------------------------------------------------------------------------

    def needs_time(self) -> bool:
        """Return whether a robot is on duty or a task can expire."""
        return self._state.tasks.needs_time

    def on_applied(self, applied: Applied, now_ns: int, outputs: list[Output]) -> None:
        """Process the task changes of a log entry."""
        if isinstance(applied.outcome, ControlResult):
            self._follow_controls(outputs)
        if applied.records:
            self._changed(applied.records, outputs)

    def on_snapshot_installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Handle the installation of a snapshot."""
        self._take_over_book(outputs)

    def _follow_controls(self, outputs: list[Output]) -> None:
        self._directives.follow_log(outputs)
        self._rest_until_ns = 0
        if self._directives.has_order:
            self.dormant = False

    def _take_over_book(self, outputs: list[Output]) -> None:
        """Reconcile the local task state with the book."""
        self._follow_controls(outputs)
        live = self._state.tasks.live
        if not live and self.dormant and not self._descriptions.watching:
            return
        known = [*self._bidding.bidder.tasks, *self._work.held]
        known = [name for name in known if name not in self._searches.tasks]
        gone = [name for name in dict.fromkeys(known) if name not in live]
        ended = [self._state.tasks.record(name) for name in gone]
        self._changed([record for record in ended if record is not None], outputs)
        # Tasks that are missing from the book have been evicted.
        self._bidding.bidder.drop_tasks(gone)
        for name in gone:
            self._claims.forget_bids(name)
            self._work.lose(name, 'the task is forgotten', outputs)
        self._changed(list(live.values()), outputs, notify=False)

    def _changed(
        self, records: Sequence[TaskRecord], outputs: list[Output], *, notify: bool = True
    ) -> None:
        """
        Process the current records of changed tasks.

        :param notify: whether to emit `TaskChanged` notifications.
        """
        self.dormant = False
        self._rest_until_ns = 0
        own: list[str] = []
        for record in records:
            name = record.name
            if notify:
                outputs.append(TaskChanged(record))
            if self._holds(record):
                own.append(name)
                self._work.hold(record, outputs)
            elif name in self._work.held:
                self._work.lose(name, record.reason or 'it is with another robot', outputs)
            self._claims.forget_bids(name)
            if record.status.ended:
                self._late.drop(name)
        opened = self._bidding.offers.update(records, own)
        if self._local.worker is not None:
            self._bidding.reports.check_needs(opened, self._local.worker, outputs)

    def _holds(self, record: TaskRecord) -> bool:
        """Return whether any boot of this robot holds a task."""
        return self._config.robot in record.holders

    # -- effects -----------------------------------------------------------------------------------

    def status(self) -> dict[str, Any]:
        """Return the status fields that describe task allocation problems."""
        bidding = self._bidding
        return {'task_problems': bidding.reports.problems, 'bids_bent': bidding.bidder.bent}

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Yield the findings about the tasks, and about this robot's worker."""
        work = explainer(self._core, now_ns)
        with self._distances.limited(EXPLAIN_STEPS):
            waiting = list(self._task_findings.waiting(work, now_ns))
        yield from waiting
        yield from self._task_findings.loads(work)
        yield from self._memory.findings()
        yield from repeat_findings(self._state)
        yield from self._task_findings.failed()
        own = next((each for each in work.workers if each.robot == self._config.robot), None)
        if not self._state.controls.is_out_of_service(self._config.robot):
            yield from self._local.findings(own, now_ns)

    def ticks_until_due(self, now_ns: int) -> int:
        """Return 1 while a task is claimed, started or ended; poll periodically while on duty."""
        holds_tasks = bool(self._work.held)
        available = self._local.worker is not None
        if self._duty.leaving or self._local.draining:
            return 1
        if self._pages.busy or not self._bidding.offers.complete:
            return 1
        if holds_tasks and not available:
            return 1
        due_ns = now_ns + POLL_NS
        if not available:
            if not (self._descriptions.watching or self._loads.task or self._directives.has_order):
                return NEVER
        elif holds_tasks or not self._loads.task:
            # A robot that only waits with a load does not bid, so polling is enough for it.
            if not self._bidding.quiet(holds_tasks):
                return 1
            due_ns = min(due_ns, self._duty.due_ns)
            if holds_tasks:
                due_ns = min(due_ns, self._work.due_ns)
        return ticks_until(due_ns, now_ns, self._config.tick_ns)

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """Advance the timers by `ticks`."""
        self._bidding.bidder.pass_time(ticks)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Enforce the duty deadline, then run the due work unless the log is paused."""
        self._local.step(now_ns, outputs)
        self._pages.step(now_ns, outputs)
        if self._work.held:
            self._watch_duty(now_ns, outputs)
        if not self._core.log_writer.paused_by_full_disk and not self._can_rest(now_ns):
            self._carry_out(ticked, now_ns, outputs)
            if ticked and self._work.held:
                self._rest_until_ns = now_ns + POLL_NS

    def _can_rest(self, now_ns: int) -> bool:
        """Return whether the held tasks run undisturbed, and nothing is new or due."""
        return (
            now_ns < self._rest_until_ns
            and self._bidding.bidder.settled
            and self._bidding.offers.complete
            and self._searches.idle
            and now_ns < min(self._duty.due_ns, self._work.due_ns)
        )

    def _watch_duty(self, now_ns: int, outputs: list[Output]) -> None:
        """Stop running tasks if the duty is about to expire, even while the log is paused."""
        if now_ns >= self._duty.stop_at_ns:
            self._work.stop_all('its duty could not be renewed in time', outputs, begun=True)

    def _carry_out(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Run the due work and send pending messages."""
        worker_alive = self._local.check_alive(now_ns)
        worker = self._local.worker
        clock_s = self._task_clock_s(now_ns)
        self._memory.step(caught_up=self._duty.caught_up)
        self._descriptions.step(now_ns < self._duty.until_ns, now_ns)
        self._bidding.follow_log(now_ns, outputs)
        self._duty.keep(worker_alive, worker is not None, self._work.held.values(), now_ns)
        self._closed_off.step(worker, now_ns, outputs)
        self._handover.step(worker, now_ns, outputs)
        self._directives.step(worker, worker_alive, now_ns, outputs)
        self._work.report(now_ns)
        self._work.begin_next(worker, now_ns, outputs)
        self._work.renew(clock_s, now_ns, outputs)
        self._next_leg.update(worker, self._work.held.values(), now_ns)
        if ticked:
            self._bidding.tick(now_ns, outputs)
        self._bid(clock_s, now_ns, outputs)
        self._claim(clock_s, now_ns, outputs)

    def _bid(self, clock_s: float, now_ns: int, outputs: list[Output]) -> None:
        """Bid from where the robot will be after its held tasks."""
        self._searches.on_duty = self._local.worker is not None
        to_do = [held for held in self._work.held.values() if held.former_boot is None]
        worker = worker_to_come(self._local.worker, to_do, now_ns, self._distances)
        if self._closed_off.waits or self._directives.has_order or (self._loads.task and not to_do):
            # The robot waits for an unknown time.
            worker = None
        self._bidding.step(worker, clock_s, now_ns, outputs, busy=bool(self._work.held))

    def _claim(self, clock_s: float, now_ns: int, outputs: list[Output]) -> None:
        """Claim a task that is already done, the rest of a transport, or the next task."""
        busy = bool(self._work.held) or self._duty.leaving or self._searches.busy
        free_worker = None if busy or self._state.controls.parked else self._local.worker
        if now_ns < self._duty.stop_at_ns:
            self._late.claim(now_ns)
            self._loads.step(free_worker, self._work.latest_award, now_ns, outputs)
        else:
            self._loads.step(None, self._work.latest_award, now_ns, outputs)
        if self._loads.task or self._directives.has_order or not self._bidding.offers.complete:
            free_worker = None
        self._claims.step(free_worker, self._duty.stop_at_ns, clock_s, now_ns)

    def _task_clock_s(self, now_ns: int) -> float:
        """Return the task clock: committed time plus the time elapsed since it advanced."""
        period_ns = 2 * self._config.time_period_ns
        since_ns = min(max(0, now_ns - self._core.lease_clock.advanced_ns), period_ns)
        return (self._state.keyvalue.leases.time_ms * MILLISECOND + since_ns) / SECOND
