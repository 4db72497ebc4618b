"""Searches and questions in a robot's loop: requests, the leader's timeouts, and findings."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from swarm_consensus.core.base.bounds import TEXT_CHARACTERS_MAX
from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.features import Feature, ticks_until
from swarm_consensus.core.runtime.findings import and_more
from swarm_consensus.core.runtime.proposals import OperationKind
from swarm_consensus.core.runtime_types.config import RuntimeConfig
from swarm_consensus.core.runtime_types.events import Notice, Output
from swarm_consensus.core.transport.errors import EncodeError
from swarm_consensus.features.objects.settings import ObjectSettings
from swarm_consensus.features.search import cells, messages
from swarm_consensus.features.search.listing import QuestionState, SearchState
from swarm_consensus.features.search.manifest import FORMAT
from swarm_consensus.features.search.protocol import operations as op
from swarm_consensus.features.search.protocol.rows import (
    LookResult,
    QuestionPhase,
    QuestionRow,
    SearchPhase,
    SearchRow,
)
from swarm_consensus.features.search.protocol.table import (
    QUESTIONS_MAX,
    SEARCHES_MAX,
    SearchTable,
    in_force,
)
from swarm_consensus.features.search.settings import SearchSettings
from swarm_consensus.features.site.settings import SiteSettings
from swarm_consensus.features.tasks.protocol.record import TaskStatus
from swarm_consensus.features.tasks.protocol.roster_values import Availability

if TYPE_CHECKING:
    from swarm_consensus.features.site.site import Site

# How often the scout is notified while there is work, and otherwise.
BUSY_NS, IDLE_NS = SECOND // 4, SECOND
# A look is ended if its robot does not begin or report it, or does not arrive, within these times.
SILENT_MS, DRIVE_MS = 10_000, 600_000
STALLED_MS = 60_000
# A start explains an old format for this long.
PATIENCE_NS = 30 * SECOND
OLD = f'looks need format {FORMAT}, and a robot is absent, has `format_max` or is not updated'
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
    on_map = config.objects and not config.of(ObjectSettings).map_from_objects
    return config.of(SiteSettings).site if on_map else None


class SearchFeature(Feature):
    """Serves requests, informs the scout, and on the leader ends what has timed out."""

    def __init__(self, core: Core) -> None:
        self._core, self._settings = core, core.config.of(SearchSettings)
        self._site = searchable_site(core.config)
        self._due_ns = self._proposing = 0
        self._was_busy = False

    @property
    def _table(self) -> SearchTable:
        return self._core.state.of(SearchTable)

    @property
    def _now_ms(self) -> int:
        return self._core.state.keyvalue.leases.time_ms

    @property
    def _running(self) -> tuple[SearchRow, ...]:
        return tuple(x for x in self._table.searches.values() if x.phase is SearchPhase.RUNNING)

    def _questions(self, phase: QuestionPhase) -> list[QuestionRow]:
        return [each for each in self._table.questions.values() if each.phase is phase]

    def handle(self, request: messages.SearchInput, now_ns: int, outputs: list[Output]) -> None:
        """Propose a change, or list the searches and questions."""
        if isinstance(request, messages.ScoutUpdate):
            self._propose(request.operations, outputs)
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
        asked = request.operation
        if self._core.state.format < FORMAT:
            raise ValueError(OLD)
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

    def idle_ticks(self, now_ns: int) -> int:
        """Return the ticks until the next notification."""
        return ticks_until(self._due_ns, now_ns, self._core.config.tick_ns)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Notify the scout once its earlier operations have ended."""
        if now_ns < self._due_ns:
            return
        core, busy = self._core, self.needs_time()
        self._due_ns = now_ns + (BUSY_NS if busy else IDLE_NS)
        if (
            self._proposing
            or core.log_held()
            or core.state.format < FORMAT
            or not core.raft.has_quorum
        ):
            return
        leads = core.raft.leader == core.config.robot
        if self._site is not None and (busy or self._was_busy or self._settings.second_look):
            outputs.append(self._notification(leads))
        self._was_busy = busy
        if leads:
            self._propose(list(self._overdue()), outputs)

    def _notification(self, leads: bool) -> messages.ScoutNotification:
        table, robot = self._table, self._core.config.robot
        looks = tuple(table.looks.values())
        own = next((each for each in looks if each.viewpoint.robot == robot), None)
        record = self._core.state.tasks.record(own.task) if own else None
        return messages.ScoutNotification(
            self._now_ms,
            self._running,
            in_force(table.questions.values(), self._now_ms),
            looks,
            own,
            record.status if record else TaskStatus.CANCELLED,
            self._free_speed(robot),
            len(table.spent(self._now_ms)),
            leads,
        )

    def _free_speed(self, robot: str) -> float:
        """Return the speed of a robot that has nothing to do, and otherwise 0."""
        book, row = self._core.state.tasks, self._core.state.roster.rows.get(robot)
        if row is None or row.suspensions or robot not in book.robots_on_duty:
            return 0.0
        told = row.description
        busy = told.code or book.tasks_of(robot) or robot in book.loads
        free = told.availability is Availability.ON_DUTY and not busy
        return told.worker.speed_mps if free and told.worker else 0.0

    def _overdue(self) -> Iterator[op.RobotOperation]:
        now_ms = self._now_ms
        for look in self._table.looks.values():
            record = self._core.state.tasks.record(look.task)
            if record is not None and record.holders:
                if now_ms - look.added_ms >= DRIVE_MS:
                    yield op.EndLook(look.task, LookResult.FAILED)
                continue
            free = self._free_speed(look.viewpoint.robot)
            waits = record is not None and record.status is TaskStatus.OPEN
            if record is None or (waits and not free) or now_ms - record.changed_ms >= SILENT_MS:
                # A free robot that does not take its look lacks the range, or a path.
                result = LookResult.FAILED if waits and free else LookResult.DROPPED
                yield op.EndLook(look.task, result)
        for search in self._running:
            if now_ms >= search.deadline_ms:
                yield op.EndSearch(search.name, SearchPhase.TIMED_OUT)
        for row in self._questions(QuestionPhase.OPEN):
            if now_ms >= row.deadline_ms:
                spent = len(self._table.spent(now_ms)) >= self._settings.second_look_budget
                why = (
                    'second_look_budget is spent' if spent else 'no robot was free to look in time'
                )
                yield op.SettleQuestion(
                    row.number, len(row.views), QuestionPhase.ASKING, row.about, why
                )

    def listing(self, request: messages.SearchListRequest) -> messages.SearchListResponse:
        """Return the searches and questions."""
        table, status, reason = self._table, Status.DECIDED, ''
        if self._core.state.format < FORMAT:
            status, reason = Status.REFUSED, OLD
        elif not self._core.raft.has_quorum:
            status, reason = Status.NO_QUORUM, 'this robot has no quorum; it may be out of date'
        searches = [x for x in table.searches.values() if request.name in ('', x.name)]
        questions = [x for x in table.questions.values() if request.name in ('', x.name)]
        pictured = [each.number for each in questions if request.images and request.name]
        return messages.SearchListResponse(
            request.key,
            status,
            reason,
            tuple(search_state(table, each, self._now_ms) for each in searches),
            tuple(map(_question_state, questions)),
            tuple(each for each in table.images if each.number in pictured),
        )

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Yield the questions that wait for a person, and the searches that do not advance."""
        core, table = self._core, self._table
        late = now_ns - core.now_ns >= PATIENCE_NS
        if self._settings.second_look and core.state.format < FORMAT and late:
            yield Finding('second-look-inactive', 'no robot takes a second look', OLD)
        if asking := self._questions(QuestionPhase.ASKING):
            row, about = asking[0], asking[0].about
            text = (
                f'{row.name}: is there a {about.label} at {about.x:.1f}, {about.y:.1f}? '
                f'{row.reason}{and_more(len(asking), "question")}'
            )
            text += '; no new question can be opened' * (len(asking) >= QUESTIONS_MAX)
            fix = 'answer in the dashboard, or with `swarm questions`'
            yield Finding('question-waiting', text, fix, shared=True)
        stalled = [x for x in self._running if self._now_ms - x.changed_ms >= STALLED_MS]
        if stalled and not table.looks:
            text = f'no robot works on {stalled[0].name}'
            fix = (
                'a search needs an idle worker on a robot with detections and `tracks_camera_info`'
            )
            yield Finding('search-stalled', text, fix, shared=True)


def search_state(table: SearchTable, row: SearchRow, now_ms: int) -> SearchState:
    """Return a search as clients see it."""
    floor, seen = (int.from_bytes(each).bit_count() for each in (row.floor, row.seen))
    notes = []
    if row.unscanned:
        robots = ', '.join(row.unscanned)
        notes.append(f'{robots} had no scan, so floor behind unknown obstacles may count as seen')
    if row.label and row.phase is not SearchPhase.RUNNING and not row.found.count:
        notes.append(f"it is not checked that the detectors know the label '{row.label}'")
    if row.found.count > len(row.found.objects):
        notes.append(f'only {len(row.found.objects)} of {row.found.count} objects are listed')
    end_ms = now_ms if row.phase is SearchPhase.RUNNING else row.changed_ms
    return SearchState(
        row.name,
        row.label,
        row.phase,
        (end_ms - row.started_ms) / 1000,
        floor * row.grid.cell**2,
        seen / max(floor, 1),
        row.found.objects,
        cells.gaps(row.grid, row.floor, row.seen),
        tuple(notes),
        tuple(sorted(x.viewpoint.robot for x in table.looks.values() if x.number == row.number)),
        row.grid,
        row.floor,
        row.seen,
    )


def _question_state(row: QuestionRow) -> QuestionState:
    robots = tuple(sorted({each.robot for each in row.views if each.result >= LookResult.EMPTY}))
    work = row.reason, max(len(row.views) - 1, 0), robots
    return QuestionState(
        row.name, row.phase, row.about, *work, row.answer, row.operator, row.pictured
    )
