"""
Task handling on one robot: bids for tasks, claims them and stops in time.

Robots allocate tasks by exchanging non-binding bids (features/tasks/protocol/allocation). A robot
that has been the apparent winner for long enough proposes an award, and starts only once the award
is committed.

The guarantee that two robots never execute the same task relies on the robot's duty (duty.py):
the user's node is told to stop `stop_ns` before the duty expires. A robot that is disconnected or
whose log is stalled is therefore at rest before others can get its tasks.

Tasks awarded to an earlier boot are also tracked. The user's node is told to stop them and reports
their outcomes.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import asdict, replace
import math
from typing import Any

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.features import NEVER, Feature, ticks_until
from swarm_consensus.core.runtime_types.events import Notice, Output
from swarm_consensus.core.state.replicated import Applied
from swarm_consensus.core.transport.guard import Receipt
from swarm_consensus.features.tasks.messages import (
    DrainRequest,
    DrainResponse,
    ExplainRequest,
    ExplainResponse,
    TaskChanged,
    TaskInput,
    TaskRequest,
    TasksRequest,
    TasksResponse,
    WorkerConditionUpdate,
    WorkerInput,
    WorkerPause,
    WorkerUpdate,
)
from swarm_consensus.features.tasks.protocol.allocation.bidder import Bidder
from swarm_consensus.features.tasks.protocol.allocation.errors import ScoringError
from swarm_consensus.features.tasks.protocol.allocation.messages import Bids, BidsHash, Message
from swarm_consensus.features.tasks.protocol.allocation.values import (
    NUMBER_MAX,
    SPARE_TIME,
    PlannedTask,
    ReservedTask,
    Task,
    Worker,
)
from swarm_consensus.features.tasks.protocol.itinerary import (
    ITINERARY_FORMAT,
    PRIORITY_FORMAT,
    AddTaskWithPlaces,
    ItineraryOperation,
)
from swarm_consensus.features.tasks.protocol.operations import AddTaskWithData
from swarm_consensus.features.tasks.protocol.priorities import priority_of, task_ranks
from swarm_consensus.features.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.tasks.protocol.roster import ROSTER_FORMAT
from swarm_consensus.features.tasks.runtime.claims import TaskClaims
from swarm_consensus.features.tasks.runtime.commands import (
    TASKS,
    TASKS_WITH_DATA,
    TASKS_WITH_PLACES,
)
from swarm_consensus.features.tasks.runtime.descriptions import WorkerDescriptions
from swarm_consensus.features.tasks.runtime.distances import distances_of
from swarm_consensus.features.tasks.runtime.duty import TaskDuty
from swarm_consensus.features.tasks.runtime.explain import explainer, with_warning
from swarm_consensus.features.tasks.runtime.findings import TaskFindings, WorkerFindings
from swarm_consensus.features.tasks.runtime.held_tasks import worker_to_come
from swarm_consensus.features.tasks.runtime.late_reports import LateReports
from swarm_consensus.features.tasks.runtime.loads import LoadRecovery
from swarm_consensus.features.tasks.runtime.reports import TaskReports
from swarm_consensus.features.tasks.runtime.robot_searches import RobotSearches
from swarm_consensus.features.tasks.runtime.work import OFF_DUTY, PAUSED, TaskWork
from swarm_consensus.features.tasks.settings import TaskSettings

# Maximum number of tasks per page.
RECORDS_MAX = 1_000
# Polling interval at which an idle robot detects timeouts, such as a silent worker.
LOOK_NS = 100 * MILLISECOND
# Shorter pauses are not reported to a mission. This covers the time that a worker needs after a
# release.
PAUSE_GRACE_NS = 3 * SECOND
# Factor on the worth of a task that other robots retry. It goes first, because its result shows
# whether the robot that could not do it is broken.
RETRY_WORTH = 10.0
NEEDS_UPDATE = (
    '{} need format {}: update the robots of older releases, or wait until all robots have started'
)
# Explanations are rare, so they may compute as many paths as this many steps of bidding.
EXPLAIN_STEPS = 4


class TaskFeature(Feature):
    """
    Runtime feature for tasks.

    :ivar bidder: the bidding protocol.
    """

    dormant = True

    def __init__(self, core: Core) -> None:
        self._core = core
        self._config = config = core.config
        self._settings = settings = config.of(TaskSettings)
        self._state = state = core.state
        self._incarnation = core.incarnation
        self._proposals = core.proposals
        self._sender = core.sender
        self._members = core.members
        self._log_members = core.log_members
        self._log_held = core.log_held
        bidder_config = settings.bidder(config.robot, core.incarnation, config.tick_ns)
        scoring = settings.load_scoring()
        self._distances = distances = distances_of(core)
        self.bidder = Bidder(bidder_config, scoring, core.random_for('tasks'), None, distances)
        self._reports = TaskReports(self.bidder, scoring)
        self._searches = core.shared(RobotSearches)
        self._descriptions = WorkerDescriptions(core)
        self._claims = TaskClaims(
            config.robot,
            settings,
            state,
            core.proposals,
            self.bidder,
            self._searches,
            self._descriptions.propose,
        )
        boot = config.robot, core.incarnation
        self._duty = TaskDuty(*boot, settings, core.proposals)
        self._late = LateReports(*boot, state, core.proposals)
        self._work = TaskWork(core, self._duty, self._late, self._descriptions)
        self._loads = LoadRecovery(core, self._late)
        self._worker: Worker | None = None
        # Time of the last update from the user's node; None if there was none in this boot.
        self._worker_told_ns: int | None = None
        self._interlock = core.interlock
        # The start of the pause, or the last moment of a stop during it.
        self._paused_ns = 0
        self._rebid_at_ns = self._rest_until_ns = 0
        # Time at which shutdown was requested; None if it was not.
        self._departing_ns: int | None = None
        self._handed_back = False
        self._lease_clock = core.lease_clock
        self._guest_told = False
        self._task_findings, self._worker_findings = TaskFindings(core), WorkerFindings()
        # Tasks that were offered to only some robots, and the log index of the last check.
        self._reserved: set[str] = set()
        self._reserved_index = 0
        self._suspended = False
        # The ranks that the bidder has, and the committed time at which they are computed again.
        self._ranks: dict[str, float] = {}
        self._rank_at_ms: float = 0
        self._urgent: set[str] = set()

    def booted(self) -> None:
        """Take over the tasks of the restored book."""
        self._take_over_book([])

    # -- inputs ------------------------------------------------------------------------------------

    def handle(self, request: TaskInput, now_ns: int, outputs: list[Output]) -> None:
        """Process a user request or a worker update."""
        self._rest_until_ns = 0
        if isinstance(request, DrainRequest):
            self._hand_back(request, now_ns, outputs)
            return
        if self._log_members.guest and isinstance(request, WorkerInput):
            # Duties are recorded in the log, in which a guest does not take part.
            if not self._guest_told:
                self._guest_told = True
                reason = self._log_members.guest_reason
                outputs.append(
                    Notice(f'no tasks are assigned to this robot: {reason}', warning=True)
                )
            return
        self.dormant = False
        if isinstance(request, TaskRequest):
            self._change(request, now_ns, outputs)
        elif isinstance(request, TasksRequest):
            outputs.append(self._records(request))
        elif isinstance(request, ExplainRequest):
            outputs.append(self._explain(request, now_ns))
        elif isinstance(request, WorkerConditionUpdate):
            self._descriptions.heard_condition(request, now_ns)
        elif isinstance(request, WorkerUpdate):
            self._told_worker(request.worker, now_ns, outputs)
        elif isinstance(request, WorkerPause):
            self._told_worker(None, now_ns, outputs, paused=True)
        else:
            self._work.note_end(request)

    def _change(self, request: TaskRequest, now_ns: int, outputs: list[Output]) -> None:
        operation, size_max = request.operation, self._config.value_bytes_max
        kind, reason = TASKS, ''
        if isinstance(operation, AddTaskWithData | AddTaskWithPlaces):
            kind, size = TASKS_WITH_DATA, len(operation.data)
            if size > size_max:
                reason = f'the data has {size} bytes, value_bytes_max allows {size_max}'
        if isinstance(operation, ItineraryOperation):
            kind = TASKS_WITH_PLACES
            needs = 'transports, location names and headings', ITINERARY_FORMAT
            if isinstance(operation, AddTaskWithPlaces) and operation.priority:
                needs = 'priorities', PRIORITY_FORMAT
            reason = NEEDS_UPDATE.format(*needs) if self._state.format < needs[1] else reason
        self._proposals.request(with_warning(self._core, kind), request, now_ns, outputs, reason)

    def _records(self, request: TasksRequest) -> TasksResponse:
        book, index = self._state.tasks, self._state.index
        if request.name:
            record = book.record(request.name)
            return TasksResponse(request.key, index, () if record is None else (record,))
        count_max = min(request.count_max, RECORDS_MAX)
        records, more = book.page(
            request.prefix, request.after, ended=request.ended, count_max=count_max
        )
        return TasksResponse(request.key, index, records, more)

    def _explain(self, request: ExplainRequest, now_ns: int) -> ExplainResponse:
        page = self._records(
            TasksRequest(0, request.name, False, request.prefix, request.after, request.count_max)
        )
        work = explainer(self._core, now_ns)
        with self._distances.limited(EXPLAIN_STEPS):
            tasks = tuple([work.explain(each) for each in page.records if not each.status.ended])
        known = self._state.tasks.itineraries
        trips = tuple([known[each.name] for each in page.records if each.name in known])
        return ExplainResponse(
            request.key, page.applied_index, tasks, work.workers, page.more, trips
        )

    def _hand_back(self, request: DrainRequest, now_ns: int, outputs: list[Output]) -> None:
        """
        Go off duty permanently before shutdown; a `DrainResponse` follows.

        A running task is not released until the user's node confirms that it has stopped. A STOP
        may be lost, whereas a node that receives no renewals stops in time anyway.
        """
        if self._departing_ns is None:
            self._departing_ns = now_ns
            self._told_worker(None, now_ns, outputs)
        if self._work.under_way and not request.heard:
            # The awaited report cannot arrive, so time out immediately.
            self._departing_ns = now_ns - self._settings.leave_ns
        self._tell_handed_back(now_ns, outputs)

    def _told_worker(
        self, worker: Worker | None, now_ns: int, outputs: list[Output], paused: bool = False
    ) -> None:
        if self._departing_ns is not None:
            worker = None
        else:
            self._searches.given_back = worker is None and not paused
            if not self._duty.paused:
                self._paused_ns = now_ns
            self._duty.paused = paused
        self._worker_told_ns = now_ns
        departing = self._departing_ns is not None
        self._descriptions.heard(worker, paused and not departing, departing, now_ns)
        self._worker_findings.note(worker is not None, paused, *self._descriptions.reason, now_ns)
        self._work.repeat_stops(worker is not None and self._worker is None, outputs)
        if worker is not None:
            if self._worker is None:
                live = self._state.tasks.live.values()
                self._reports.look_at_needs([each.task for each in live], worker, outputs)
            self._worker, self._duty.leaving = worker, False
            return
        if self._worker is not None or self._duty.until_ns > 0 or self._work.held:
            self._duty.leave(now_ns)
        self._worker = None
        self._work.stop_all(PAUSED if paused else OFF_DUTY, outputs)

    def receive(
        self, receipt: Receipt[object], message: Message, now_ns: int, outputs: list[Output]
    ) -> None:
        """Process a message from a peer's bidder."""
        self.dormant = False
        if isinstance(message, Bids):
            self._claims.heard(message)
        self.bidder.receive(receipt.sender, message)

    # -- the log ----------------------------------------------------------------------------------

    def needs_time(self) -> bool:
        """Return whether a robot is on duty or a task can expire."""
        return self._state.tasks.needs_time

    def applied(self, applied: Applied, now_ns: int, outputs: list[Output]) -> None:
        """Process the task changes of a log entry."""
        if applied.tasks:
            self._changed(applied.tasks, outputs)

    def installed(self, now_ns: int, outputs: list[Output]) -> None:
        """Handle the installation of a snapshot."""
        self._take_over_book(outputs)

    def _take_over_book(self, outputs: list[Output]) -> None:
        """Reconcile the local task state with the book."""
        live = self._state.tasks.live
        if not live and self.dormant and not self._descriptions.watching:
            return
        known = [*self.bidder.tasks, *self._work.held]
        known = [name for name in known if name not in self._searches.tasks]
        gone = [name for name in dict.fromkeys(known) if name not in live]
        ended = [self._state.tasks.record(name) for name in gone]
        self._changed([record for record in ended if record is not None], outputs)
        # Tasks that are missing from the book have been evicted.
        self.bidder.drop_tasks(gone)
        for name in gone:
            self._claims.rivals.pop(name, None)
            self._work.lose(name, 'the task is forgotten', outputs)
        self._changed(list(live.values()), outputs, tell=False)

    def _changed(
        self, records: Iterable[TaskRecord], outputs: list[Output], tell: bool = True
    ) -> None:
        """
        Process the current records of changed tasks.

        :param tell: whether to emit `TaskChanged` notifications.
        """
        self.dormant, self._rest_until_ns = False, 0
        opened: dict[str, Task] = {}
        closed: dict[str, None] = {}
        own: list[str] = []
        groups: set[str] = set()
        for record in records:
            name = record.name
            if tell:
                outputs.append(TaskChanged(record))
            if self._holds(record):
                own.append(name)
                self._work.hold(record, outputs)
            elif name in self._work.held:
                self._work.lose(name, record.reason or 'it is with another robot', outputs)
            opened.pop(name, None)
            closed.pop(name, None)
            self._claims.rivals.pop(name, None)
            if record.status is TaskStatus.OPEN and not self._withheld(record):
                opened[name] = self._state.tasks.planned(record)
            else:
                closed[name] = None
            if record.status.ended:
                self._late.drop(name)
            if record.task.group:
                groups.add(record.task.group)
        if groups:
            for record in self._state.tasks.live.values():
                if record.task.group in groups and record.status is TaskStatus.OPEN:
                    if self._withheld(record):
                        opened.pop(record.name, None)
                        closed[record.name] = None
                    else:
                        closed.pop(record.name, None)
                        opened[record.name] = self._state.tasks.planned(record)
        self.bidder.drop_tasks(closed, own)
        self.bidder.add_tasks(map(self._ranked, opened.values()))
        self._urgent.update(name for name in opened if priority_of(self._state.tasks, name))
        self._reserved_index = self._rank_at_ms = 0
        if self._worker is not None:
            self._reports.look_at_needs(opened.values(), self._worker, outputs)

    def _apply_roster(self, now_ns: int, outputs: list[Output]) -> None:
        """Restrict the bids for failed tasks, and suspend this robot's bids while it is suspect."""
        state, roster = self._state, self._state.roster
        if state.keyvalue.leases.time_ms >= self._rank_at_ms:
            self._rank_tasks()
        if self._reserved_index == state.index:
            return
        self._reserved_index = state.index
        contested, reserved = roster.contested(), set()
        for name in sorted(contested | self._reserved):
            record = state.tasks.live.get(name)
            if record is None or name not in self.bidder.tasks:
                continue
            task, now_ms = state.tasks.planned(record), state.keyvalue.leases.time_ms
            if name in contested and (
                only := roster.preferred(state.tasks, record, now_ms, self._distances)
            ):
                task = replace(task, worth=min(task.worth * RETRY_WORTH, NUMBER_MAX))
                task = ReservedTask(**asdict(task), only=only)
                reserved.add(name)
            self.bidder.add_tasks([self._ranked(task)])
        self._reserved = reserved
        before, self._suspended = self._suspended, roster.suspended(self._config.robot)
        if self._suspended and not before:
            workers = explainer(self._core, now_ns).workers
            (own,) = [each for each in workers if each.robot == self._config.robot]
            outputs.append(Notice(f'this robot is suspect: {own.reason}', warning=True))

    def _rank_tasks(self) -> None:
        """Pass the changes of ranks to the bidder."""
        book, now_ms = self._state.tasks, self._state.keyvalue.leases.time_ms
        before, self._ranks, self._rank_at_ms = self._ranks, {}, math.inf
        names = self.bidder.tasks
        self._urgent = {name for name in self._urgent if name in names}
        aging_ms = self._settings.aging_ns // MILLISECOND
        if self._urgent or aging_ms:
            self._ranks = task_ranks(book, names, now_ms, aging_ms)
            opens = [each.task.opens_ms for each in book.live.values()]
            opens += [(now_ms // aging_ms + 1) * aging_ms] if aging_ms else []
            self._rank_at_ms = min((each for each in opens if each > now_ms), default=math.inf)
        changed = {name for name, _ in before.items() ^ self._ranks.items() if name in names}
        self.bidder.add_tasks([self._ranked(names[name]) for name in sorted(changed)])

    def _ranked(self, task: Task) -> Task:
        rank = -1 if task.group.startswith(SPARE_TIME) else self._ranks.get(task.task, 0)
        if isinstance(task, PlannedTask):
            return replace(task, rank=rank)
        return PlannedTask(**asdict(task), rank=rank) if rank else task

    def _withheld(self, record: TaskRecord) -> bool:
        """Return whether no robot may bid for an open task."""
        return self._state.tasks.carried(record.name) or self._state.tasks.blocked(record.task)

    def _holds(self, record: TaskRecord) -> bool:
        return self._config.robot in record.holders

    # -- effects -----------------------------------------------------------------------------------

    def status(self) -> dict[str, Any]:
        """Return the status fields that describe task allocation problems."""
        return {'task_problems': self._reports.problems, 'bids_bent': self.bidder.bent}

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Yield the findings about the tasks, and about this robot's worker."""
        work = explainer(self._core, now_ns)
        with self._distances.limited(EXPLAIN_STEPS):
            waiting = list(self._task_findings.waiting(work, now_ns))
        yield from waiting
        yield from self._task_findings.loads(work)
        yield from self._task_findings.failed()
        own = next((each for each in work.workers if each.robot == self._config.robot), None)
        yield from self._worker_findings.findings(own, now_ns)

    def idle_ticks(self, now_ns: int) -> int:
        """Return 1 while a task is claimed, started or ended; poll periodically while on duty."""
        departing = self._departing_ns is not None and not self._handed_back
        held = bool(self._work.held)
        # Earlier releases woke in every tick while they held a task; their recordings must replay.
        watchful = held and (self._worker is None or self._state.format < ROSTER_FORMAT)
        if watchful or self._duty.leaving or departing:
            return 1
        if self._worker is None or (self._loads.task and not held):
            tick_ns = self._config.tick_ns
            return (
                ticks_until(now_ns + LOOK_NS, now_ns, tick_ns)
                if self._descriptions.watching or self._loads.task
                else NEVER
            )
        held_back = bool(self._searches.holder) or self._suspended
        bids_as_it_is = (self.bidder.worker is None) == held_back
        quiet = self.bidder.settled if held else self.bidder.idle
        if not (quiet and self._searches.idle and bids_as_it_is):
            return 1
        due_ns = min(self._duty.due_ns, now_ns + LOOK_NS)
        if held:
            due_ns = min(due_ns, self._work.due_ns)
        return ticks_until(due_ns, now_ns, self._config.tick_ns)

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """Advance the timers by `ticks`."""
        self.bidder.pass_time(ticks)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Enforce the duty deadline, then run the due work unless the log is paused."""
        if self._interlock.stopped:
            self._paused_ns = now_ns
        self._searches.away = self._duty.paused and now_ns - self._paused_ns > PAUSE_GRACE_NS
        if self._work.held or self._departing_ns is not None:
            self._watch_duty(now_ns, outputs)
        if not self._log_held() and not self._can_rest(now_ns):
            self._carry_out(ticked, now_ns, outputs)
            if ticked and self._work.held and self._state.format >= ROSTER_FORMAT:
                self._rest_until_ns = now_ns + LOOK_NS

    def _can_rest(self, now_ns: int) -> bool:
        """Return whether the held tasks run undisturbed, and nothing is new or due."""
        quiet = now_ns < self._rest_until_ns and self.bidder.settled and self._searches.idle
        return quiet and now_ns < min(self._duty.due_ns, self._work.due_ns)

    def _watch_duty(self, now_ns: int, outputs: list[Output]) -> None:
        """Stop running tasks if the duty is about to expire, even while the log is paused."""
        self._tell_handed_back(now_ns, outputs)
        if now_ns >= self._duty.until_ns - self._settings.stop_ns:
            self._work.stop_all('its duty could not be renewed in time', outputs, begun=True)

    def _carry_out(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Run the due work and send pending messages."""
        told_ns = self._worker_told_ns
        heard = told_ns is not None and now_ns - told_ns <= self._settings.silence_ns
        if not heard:
            # The worker cannot confirm that it has stopped, so the duty must be left to expire.
            self._worker = None
        self._descriptions.step(now_ns < self._duty.until_ns, now_ns)
        self._apply_roster(now_ns, outputs)
        self._duty.keep(heard, self._worker is not None, self._work.held.values(), now_ns)
        self._work.report(now_ns)
        self._work.begin_next(self._worker, now_ns, outputs)
        self._work.renew(self._task_clock_s(now_ns), now_ns, outputs)
        if ticked:
            self._distances.trim(len(self._state.tasks.live))
            self._see_who_is_there(now_ns)
            self._reports.look_at_settings(outputs)
        self._bid(now_ns, outputs)
        for send in self.bidder.take_sends():
            self._send(send.message, send.to)
        free = not self._work.held and not self._duty.leaving and not self._searches.busy
        worker = self._worker if free else None
        if sure := now_ns < self._duty.until_ns - self._settings.stop_ns:
            self._late.claim(now_ns)
        self._loads.step(worker if sure else None, self._work.begun, now_ns, outputs)
        worker = None if self._loads.task else worker
        self._claims.step(worker, self._duty.until_ns, self._task_clock_s(now_ns), now_ns)

    def _send(self, message: Message, to: tuple[str, ...]) -> None:
        """Broadcast this robot's bids; send hashes and other robots' bids as gossip."""
        own = self._config.robot
        if isinstance(message, BidsHash):
            self._sender.gossip_later(message)
        elif not to and isinstance(message, Bids) and message.statements[0].robot != own:
            self._sender.gossip(message)
        else:
            self._sender.offer(message, to)

    def _tell_handed_back(self, now_ns: int, outputs: list[Output]) -> None:
        if self._departing_ns is None or self._handed_back:
            return
        late = now_ns - self._departing_ns >= self._settings.leave_ns
        if late or not self._duty.leaving:
            outputs.append(DrainResponse(done=not self._duty.leaving))
            self._handed_back = True

    # -- bidding ----------------------------------------------------------------------------------

    def _see_who_is_there(self, now_ns: int) -> None:
        """Count only the bids of robots that are alive and on duty."""
        alive = set(self._log_members.among(self._members.alive(now_ns)))
        known = frozenset([statement.robot for statement in self.bidder.board.statements])
        absent = known - alive.intersection(self._state.tasks.robots_on_duty)
        if absent != self.bidder.absent:
            self.bidder.set_absent(absent)

    def _bid(self, now_ns: int, outputs: list[Output]) -> None:
        ended, new = self._searches.changes()
        self.bidder.drop_tasks(ended)
        self.bidder.add_tasks(map(self._ranked, new))
        if new and self._ranks:
            self._rank_tasks()
        self._searches.on_duty = self._worker is not None
        to_do = [mine for mine in self._work.held.values() if not mine.former]
        worker = worker_to_come(self._worker, to_do, now_ns, self._distances)
        if self._searches.holder or self._suspended or (self._loads.task and not to_do):
            # The robot is unavailable for an unknown time.
            worker = None
        if worker != self.bidder.worker:
            self.bidder.set_worker(worker)
        if self._settings.rebid_ns and now_ns >= self._rebid_at_ns:
            self._rebid_at_ns = now_ns + self._settings.rebid_ns
            self.bidder.rebid()
        try:
            self.bidder.step(self._task_clock_s(now_ns))
            problem = ''
        except ScoringError as error:
            problem = str(error)
        self._reports.scoring_failed(problem, outputs)
        self._reports.look_at_bends(outputs)

    def _task_clock_s(self, now_ns: int) -> float:
        """Return the task clock: committed time plus the time elapsed since it advanced."""
        period_ns = 2 * self._config.time_period_ns
        since_ns = min(max(0, now_ns - self._lease_clock.advanced_ns), period_ns)
        return (self._state.keyvalue.leases.time_ms * MILLISECOND + since_ns) / SECOND
