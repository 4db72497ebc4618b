"""Searches and questions in a robot's loop: requests, the leader's timeouts, and findings."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from swarm_consensus.core.base.bounds import TEXT_CHARACTERS_MAX
from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.base.units import MS_PER_S, SECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.log.proposals import OperationKind
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature, ticks_until
from swarm_consensus.core.loop.interface.findings import and_more
from swarm_consensus.core.loop.values.answers import local_status
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.radio.wire.errors import EncodeError
from swarm_consensus.features.fleet.search import cells, messages
from swarm_consensus.features.fleet.search.finding_kinds import QUESTION_WAITING, SEARCH_STALLED
from swarm_consensus.features.fleet.search.listing import QuestionState, SearchState
from swarm_consensus.features.fleet.search.protocol import operations as op
from swarm_consensus.features.fleet.search.protocol.rows import (
    LookResult,
    PendingLook,
    QuestionPhase,
    QuestionRow,
    SearchPhase,
    SearchRow,
)
from swarm_consensus.features.fleet.search.protocol.table import (
    QUESTIONS_MAX,
    SEARCHES_MAX,
    SearchTable,
    in_force,
)
from swarm_consensus.features.fleet.search.score_exchange import ScoreExchange
from swarm_consensus.features.fleet.search.settings import SearchSettings
from swarm_consensus.features.fleet.site.blockages import FloorState, titles_of
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus
from swarm_consensus.features.fleet.tasks.protocol.roster_values import Availability
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.mapping.objects.settings import ObjectSettings

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.site.site import Site

# The scout is notified at this interval while a search runs or a question is open.
BUSY_INTERVAL_NS = SECOND // 4
# The scout is notified at this interval otherwise, if it takes second looks or questions exist.
IDLE_INTERVAL_NS = SECOND
# The leader ends a look if its robot does not take the task, or report its end, in this time.
SILENT_MS = 10_000
# The leader ends a look if its robot has not arrived in this time.
DRIVE_MS = 600_000
# A search that has not changed for this long is reported.
STALLED_MS = 60_000
NO_SITE = 'a search needs a `site` and `objects: true` in swarm.yaml, without `map_from_objects`'
CHANGE = OperationKind(
    command=lambda request_id, asked, acked, base: op.SearchCommand(request_id, acked, base, asked),
    response=messages.SearchChangeResponse,
    outcome=op.SearchCommandOutcome,
    done=op.SearchStatus.DONE,
    reasons={
        op.SearchStatus.SESSION_EXPIRED: EXPIRED,
        op.SearchStatus.NOT_FOUND: 'there is no such search or question',
        op.SearchStatus.EXISTS: 'a search with this name exists',
        op.SearchStatus.FULL: f'{SEARCHES_MAX} searches are running; cancel one',
        op.SearchStatus.ENDED: 'the search has ended',
        op.SearchStatus.CONFLICT: 'the search has changed',
    },
)


def searchable_site(config: RuntimeConfig) -> Site | None:
    """Return the site if the robot's objects are in its frame, and otherwise None."""
    if not config.objects or config.of(ObjectSettings).map_from_objects:
        return None
    return config.of(SiteSettings).site


class SearchFeature(Feature):
    """Serves requests, informs the scout, and on the leader ends what has timed out."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._state = with_tasks(core.state)
        self._settings = core.config.of(SearchSettings)
        self._site = searchable_site(core.config)
        self._floor = core.shared(FloorState)
        self._scores = ScoreExchange(core)
        self._due_ns = 0
        # The number of this robot's operations whose proposals have not ended.
        self._proposing = 0
        # The scout gets one more notification after the work has ended, so that it drops its state.
        self._was_busy = False

    @property
    def _table(self) -> SearchTable:
        return self._state.of(SearchTable)

    @property
    def _now_ms(self) -> int:
        return self._state.keyvalue.leases.time_ms

    @property
    def _running(self) -> tuple[SearchRow, ...]:
        return tuple(x for x in self._table.searches.values() if x.phase is SearchPhase.RUNNING)

    def _questions(self, phase: QuestionPhase) -> list[QuestionRow]:
        return [each for each in self._table.questions.values() if each.phase is phase]

    def handle(self, request: messages.SearchInput, now_ns: int, outputs: list[Output]) -> None:
        """Propose a change, or list the searches and questions."""
        if isinstance(request, messages.ScoutUpdate):
            self._propose(request.operations, outputs)
        elif isinstance(request, messages.ScorePagesUpdate):
            self._scores.send(request.pages)
        elif isinstance(request, messages.SearchListRequest):
            outputs.append(self.listing(request))
        else:
            refusal = ''
            try:
                request = self._checked(request)
            except ValueError as error:
                refusal = str(error)
            self._core.proposals.request(CHANGE, request, now_ns, outputs, refusal)

    def _checked(self, request: messages.SearchChangeRequest) -> messages.SearchChangeRequest:
        """Return the request with an operation for the log; raise ValueError if it is invalid."""
        asked = request.operation
        for field in ('label', 'operator'):
            if len(getattr(asked, field, '')) > TEXT_CHARACTERS_MAX:
                raise ValueError(f'the {field} has more than {TEXT_CHARACTERS_MAX} characters')
        if isinstance(asked, op.GiveAnswer) and not asked.operator.strip():
            raise ValueError('an answer needs the name of the operator')
        if not isinstance(asked, messages.SearchOrder):
            return request
        if self._site is None:
            raise ValueError(NO_SITE)
        return replace(request, operation=cells.search_of(self._site.floor, asked))

    def _propose(self, operations: Iterable[op.RobotOperation], outputs: list[Output]) -> None:
        for each in operations:
            self._proposing += 1
            try:
                self._core.proposals.propose(CHANGE, each, self._ended)
            except EncodeError as error:
                self._proposing -= 1
                outputs.append(Notice(f'{type(each).__name__} is invalid: {error}', warning=True))

    def _ended(self, outcome: object) -> None:
        self._proposing -= 1

    def needs_time(self) -> bool:
        """Return whether a search or a question can time out."""
        return bool(self._running or self._questions(QuestionPhase.OPEN))

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the ticks until the next notification."""
        is_used = self._site is not None or self._table.searches or self._table.questions
        return ticks_until(self._due_ns if is_used else None, now_ns, self._core.config.tick_ns)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Notify the scout once its earlier operations have ended."""
        if now_ns < self._due_ns:
            return
        core = self._core
        busy = self.needs_time()
        self._due_ns = now_ns + (BUSY_INTERVAL_NS if busy else IDLE_INTERVAL_NS)
        if not core.raft.has_quorum:
            # People's answers also hold on a robot that restarts while it is cut off.
            if self._site is not None and self._questions(QuestionPhase.ANSWERED):
                outputs.append(replace(self._notification(leads=False), has_quorum=False))
            return
        if self._proposing or core.log_writer.paused_by_full_disk:
            return
        leads = core.raft.leader == core.config.robot
        follows_questions = self._settings.second_look or bool(self._table.questions)
        if self._site is not None and (busy or self._was_busy or follows_questions):
            outputs.append(self._notification(leads))
        self._was_busy = busy
        if leads:
            self._propose(list(self._overdue()), outputs)

    def _notification(self, leads: bool) -> messages.ScoutNotification:
        table = self._table
        robot = self._core.config.robot
        looks = tuple(table.looks.values())
        own = next((each for each in looks if each.viewpoint.robot == robot), None)
        record = self._state.tasks.record(own.task) if own else None
        return messages.ScoutNotification(
            time_ms=self._now_ms,
            searches=self._running,
            questions=in_force(table.questions.values(), self._now_ms),
            looks=looks,
            look=own,
            look_status=record.status if record else TaskStatus.CANCELLED,
            speed=self._free_speed_mps(robot),
            spent=len(table.spent(self._now_ms)),
            leads=leads,
            blocked=self._floor.blocked,
            scores=self._scores.pages,
        )

    def _free_speed_mps(self, robot: str) -> float:
        """Return the speed of a robot that has nothing to do, and otherwise 0."""
        book = self._state.tasks
        row = self._state.roster.rows.get(robot)
        if row is None or row.suspensions or robot not in book.robots_on_duty:
            return 0.0
        description = row.description
        if description.availability is not Availability.ON_DUTY or description.worker is None:
            return 0.0
        if description.code or book.tasks_of(robot) or robot in book.loads:
            return 0.0
        return description.worker.speed_mps

    def _overdue(self) -> Iterator[op.RobotOperation]:
        """Yield the ends of the looks, searches and questions that have timed out."""
        now_ms = self._now_ms
        for look in self._table.looks.values():
            if (result := self._overdue_result(look, now_ms)) is not None:
                yield op.EndLook(look.task, result)
        for search in self._running:
            if now_ms >= search.deadline_ms:
                yield op.EndSearch(search.name, SearchPhase.TIMED_OUT)
        for question in self._questions(QuestionPhase.OPEN):
            if now_ms < question.deadline_ms:
                continue
            if len(self._table.spent(now_ms)) >= self._settings.second_look_budget:
                reason = 'second_look_budget is spent'
            else:
                reason = 'no robot was free to look in time'
            yield op.settlement(question, QuestionPhase.ASKING, question.about, reason)

    def _overdue_result(self, look: PendingLook, now_ms: int) -> LookResult | None:
        """Return the result with which the leader ends a look; None if its robot still has time."""
        record = self._state.tasks.record(look.task)
        if record is None:
            return LookResult.DROPPED
        if record.holders:
            return LookResult.FAILED if now_ms - look.added_ms >= DRIVE_MS else None
        is_silent = now_ms - record.changed_ms >= SILENT_MS
        if record.status is not TaskStatus.OPEN:
            return LookResult.DROPPED if is_silent else None
        if not self._free_speed_mps(look.viewpoint.robot):
            return LookResult.DROPPED
        # A free robot that does not take its look lacks the range, or a path.
        return LookResult.FAILED if is_silent else None

    def listing(self, request: messages.SearchListRequest) -> messages.SearchListResponse:
        """Return the searches and questions."""
        table = self._table
        status, reason = local_status(self._core.raft.has_quorum)
        searches = [x for x in table.searches.values() if request.name in ('', x.name)]
        questions = [x for x in table.questions.values() if request.name in ('', x.name)]
        images = []
        if request.images and request.name:
            numbers = {question.number for question in questions}
            images = [image for image in table.images if image.number in numbers]
        return messages.SearchListResponse(
            key=request.key,
            status=status,
            reason=reason,
            searches=tuple(search_state(table, each, self._now_ms) for each in searches),
            questions=tuple(map(_question_state, questions)),
            images=tuple(images),
        )

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Yield the questions that wait for a person, and the searches that do not advance."""
        if asking := self._questions(QuestionPhase.ASKING):
            oldest = asking[0]
            about = oldest.about
            text = (
                f'{oldest.name}: is there a {about.label} at {about.x:.1f}, {about.y:.1f}? '
                f'{oldest.reason}{and_more(len(asking), "question")}'
            )
            if len(asking) >= QUESTIONS_MAX:
                text += '; no new question can be opened'
            fix = 'answer in the dashboard, or with `swarm questions`'
            yield QUESTION_WAITING.finding(text, fix, shared=True)
        stalled = [x for x in self._running if self._now_ms - x.changed_ms >= STALLED_MS]
        if stalled and not self._table.looks:
            text = f'no robot works on {stalled[0].name}'
            fix = (
                'a search needs an idle worker on a robot with detections and `tracks_camera_info`'
            )
            if (blocked := self._floor.blocked) is not None:
                text += f'; {titles_of(blocked.blockages)} may block the way to the unseen floor'
                fix = f'free that floor, or cancel the search; {fix}'
            yield SEARCH_STALLED.finding(text, fix, shared=True)


def search_state(table: SearchTable, row: SearchRow, now_ms: int) -> SearchState:
    """Return a search as clients see it."""
    floor_cells = int.from_bytes(row.floor).bit_count()
    seen_cells = int.from_bytes(row.seen).bit_count()
    end_ms = now_ms if row.phase is SearchPhase.RUNNING else row.changed_ms
    robots = [look.viewpoint.robot for look in table.looks.values() if look.number == row.number]
    return SearchState(
        name=row.name,
        label=row.label,
        phase=row.phase,
        seconds=(end_ms - row.started_ms) / MS_PER_S,
        area=floor_cells * row.grid.cell**2,
        share=seen_cells / max(floor_cells, 1),
        found=row.found.objects,
        gaps=cells.gaps(row.grid, row.floor, row.seen),
        notes=tuple(_notes(row)),
        robots=tuple(sorted(robots)),
        grid=row.grid,
        floor=row.floor,
        seen=row.seen,
    )


def _notes(row: SearchRow) -> Iterator[str]:
    """Yield what limits the result of a search, apart from its gaps."""
    if row.unscanned:
        robots = ', '.join(row.unscanned)
        yield f'{robots} had no scan, so floor behind unknown obstacles may count as seen'
    if row.label and row.phase is not SearchPhase.RUNNING and not row.found.count:
        yield f"it is not checked that the detectors know the label '{row.label}'"
    if row.found.count > len(row.found.objects):
        yield f'only {len(row.found.objects)} of {row.found.count} objects are listed'


def _question_state(row: QuestionRow) -> QuestionState:
    return QuestionState(
        name=row.name,
        phase=row.phase,
        about=row.about,
        reason=row.reason,
        looks=row.second_looks,
        robots=tuple(sorted({view.robot for view in row.views if view.result.saw_place})),
        answer=row.answer,
        operator=row.operator,
        pictured=row.pictured,
    )
