"""
The replicated searches, questions and looks.

One entry both records a look and adds its task, and is refused while the question's previous task
has not ended. So no failover or partition can give a question two tasks.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Self

from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.base.units import HOUR_MS, MS_PER_S
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.log.state.replicated_type import ReplicatedType
from swarm_consensus.core.log.state.storage_format import ApplyRules
from swarm_consensus.features.fleet.search.protocol import operations as op
from swarm_consensus.features.fleet.search.protocol.operations import SearchStatus
from swarm_consensus.features.fleet.search.protocol.rows import (
    LIKELY_ABOVE,
    FoundObjects,
    LookResult,
    PendingLook,
    QuestionImage,
    QuestionPhase,
    QuestionRow,
    SearchGrid,
    SearchPhase,
    SearchRow,
    SeenObject,
    Viewpoint,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import SPARE_TIME, Task
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    AddTask,
    CancelTask,
    TaskResultStatus,
)

# At most this many searches run, and as many ended ones are kept.
SEARCHES_MAX = 8
# At most this many questions are unfinished. As many answers of robots are kept, and of people.
QUESTIONS_MAX = 200
# A search or question keeps its newest views; this also bounds the looks at questions in an hour.
VIEWS_MAX = 4_000
# The images of all questions together.
IMAGES_MAX = 256
# A search names at most this many robots that had no scan.
UNSCANNED_MAX = 1000
# Robots keep this distance from the viewpoints of others.
APART_M = 1.0
# The floor within this many cells of a lost object is searched again.
AGAIN_CELLS = 3
_Perform = Callable[[Any], Any]


@value
class SearchImage:
    """State image of a `SearchTable`; everything is in the order in which it was added."""

    count: int
    searches: tuple[SearchRow, ...]
    questions: tuple[QuestionRow, ...]
    looks: tuple[PendingLook, ...]
    images: tuple[QuestionImage, ...]
    spent_ms: tuple[int, ...]


def in_force(questions: Iterable[QuestionRow], now_ms: int) -> tuple[QuestionRow, ...]:
    """Return the questions that still count; the robots' own answers expire after an hour."""
    by_robots = QuestionPhase.DECIDED, QuestionPhase.NOT_THERE
    return tuple(
        question
        for question in questions
        if question.phase not in by_robots or now_ms - question.changed_ms < HOUR_MS
    )


def can_reopen(same: Iterable[QuestionRow]) -> bool:
    """Return whether the questions about one object allow new looks at it."""
    return all(question.phase is QuestionPhase.DECIDED for question in same)


def _with_found(row: SearchRow, found: FoundObjects | None) -> SearchRow:
    """
    Replace what a search has found. The floor around a likely object that is gone becomes unseen.

    A robot loses its tracks when it restarts, and the search must not call that floor empty.
    """
    if found is None:
        return row
    seen_bits = int.from_bytes(row.seen, 'little')
    for lost in _lost_objects(row.found, found):
        seen_bits &= ~_bits_around(row.grid, lost)
    return replace(row, found=found, seen=seen_bits.to_bytes(len(row.seen), 'little'))


def _lost_objects(before: FoundObjects, after: FoundObjects) -> list[SeenObject]:
    """Return the likely objects that are no longer found."""
    if after.count != len(after.objects):
        # The list is truncated, so an object that it lacks may still exist.
        return []
    ids = {each.id for each in after.objects}
    return [
        each
        for each in before.objects
        if each.probability > LIKELY_ABOVE
        and each.id not in ids
        and not any(map(each.is_same, after.objects))
    ]


def _bits_around(grid: SearchGrid, seen: SeenObject) -> int:
    """Return the mask of the cells within AGAIN_CELLS of an object, as an integer."""

    def around(offset_m: float, count: int) -> range:
        centre = int(offset_m / grid.cell)
        return range(max(centre - AGAIN_CELLS, 0), min(centre + AGAIN_CELLS + 1, count))

    bits = 0
    for row in around(seen.y - grid.y, grid.rows):
        for column in around(seen.x - grid.x, grid.columns):
            bits |= 1 << (row * grid.columns + column)
    return bits


def _in_conflict(first: Viewpoint, second: Viewpoint) -> bool:
    """Return whether two looks need the same robot or the same place."""
    dx = first.place.x - second.place.x
    dy = first.place.y - second.place.y
    return first.robot == second.robot or dx * dx + dy * dy < APART_M**2


def _task_prefix(row: SearchRow | QuestionRow) -> str:
    return f'look/{row.name}/'


class SearchTable(ReplicatedType):
    """
    Searches and questions by their numbers, and pending looks by their tasks.

    :ivar count: the last number that a search or a question got.
    """

    command = op.SearchCommand
    outcome = op.SearchCommandOutcome
    image = SearchImage

    def __init__(self) -> None:
        self.count = 0
        self.searches: dict[int, SearchRow] = {}
        self.questions: dict[int, QuestionRow] = {}
        self.looks: dict[str, PendingLook] = {}
        self.images: list[QuestionImage] = []
        # The times at which looks at questions were added; each new one drops the expired ones.
        self._spent_ms: list[int] = []

    def search(self, name: str) -> SearchRow | None:
        """Return the search with this name, or None."""
        return next((each for each in self.searches.values() if each.name == name), None)

    def spent(self, now_ms: int) -> list[int]:
        """Return the times of the looks at questions in the last hour."""
        return [each for each in self._spent_ms if now_ms - each < HOUR_MS]

    def apply_with_state(
        self, state: Any, command: op.SearchCommand, perform: _Perform
    ) -> tuple[op.SearchCommandOutcome, bool]:
        """Apply an operation, with the tasks that it adds or cancels."""
        asked = command.operation
        now_ms = state.keyvalue.leases.time_ms
        name = ''
        match asked:
            case op.StartSearch():
                name = asked.name or self._unused_name()
                status = self._start(replace(asked, name=name), now_ms)
            case op.EndSearch():
                status = self._end(asked, now_ms, perform)
            case op.ReportFloor():
                status = self._report(asked, now_ms)
            case op.OpenQuestion():
                status = self._open(asked, now_ms, state.rules)
            case op.SettleQuestion():
                status = self._settle(asked, now_ms, perform)
            case op.GiveAnswer():
                status = self._answer(asked, now_ms, perform)
            case op.AddLook():
                status = self._add_look(asked, state, perform)
            case op.EndLook():
                status = self._end_look(asked, now_ms, perform)
            case QuestionImage():
                status = self._attach(asked)
        return op.SearchCommandOutcome(status, name), status is SearchStatus.DONE

    # -- searches ----------------------------------------------------------------------------------

    def _unused_name(self) -> str:
        name = f'search_{self.count + 1}'
        # A user may have given this name to an earlier search.
        while self.search(name):
            name += '_'
        return name

    def _start(self, asked: op.StartSearch, now_ms: int) -> SearchStatus:
        if self.search(asked.name):
            return SearchStatus.EXISTS
        if sum(x.phase is SearchPhase.RUNNING for x in self.searches.values()) >= SEARCHES_MAX:
            return SearchStatus.FULL
        self.count += 1
        self.searches[self.count] = SearchRow(
            number=self.count,
            name=asked.name,
            label=asked.label,
            site=asked.site,
            grid=asked.grid,
            floor=asked.floor,
            seen=bytes(len(asked.floor)),
            started_ms=now_ms,
            changed_ms=now_ms,
            deadline_ms=now_ms + asked.limit_ms,
        )
        return SearchStatus.DONE

    def _end(self, asked: op.EndSearch, now_ms: int, perform: _Perform) -> SearchStatus:
        if (row := self.search(asked.name)) is None:
            return SearchStatus.NOT_FOUND
        if row.phase is not SearchPhase.RUNNING:
            return SearchStatus.ENDED
        finishes = asked.phase is SearchPhase.FINISHED
        if asked.phase is SearchPhase.RUNNING or (finishes and self._tasks_of(row.number)):
            return SearchStatus.CONFLICT
        new = replace(_with_found(row, asked.found), changed_ms=now_ms)
        if finishes and new.seen != row.seen:
            # An object was lost, so the search goes on for the floor around it.
            self.searches[row.number] = new
            return SearchStatus.DONE
        self.searches[row.number] = replace(new, phase=asked.phase, views=())
        self._withdraw(row.number, perform)
        ended = [each for each in self.searches.values() if each.phase is not SearchPhase.RUNNING]
        if len(ended) > SEARCHES_MAX:
            del self.searches[min(ended, key=lambda each: each.changed_ms).number]
        return SearchStatus.DONE

    def _report(self, asked: op.ReportFloor, now_ms: int) -> SearchStatus:
        row = self.searches.get(asked.number)
        if row is None or row.phase is not SearchPhase.RUNNING:
            return SearchStatus.ENDED
        bits = int.from_bytes(row.seen, 'little')
        for first, length in asked.runs:
            bits |= ((1 << length) - 1) << first
        seen = (bits & int.from_bytes(row.floor, 'little')).to_bytes(len(row.floor), 'little')
        if seen != row.seen:
            unscanned = row.unscanned if asked.scanned else sorted({*row.unscanned, asked.robot})
            unscanned = tuple(unscanned[:UNSCANNED_MAX])
            row = replace(row, seen=seen, changed_ms=now_ms, unscanned=unscanned)
        self.searches[row.number] = _with_found(row, asked.found)
        return SearchStatus.DONE

    # -- questions ---------------------------------------------------------------------------------

    def _open(self, asked: op.OpenQuestion, now_ms: int, rules: ApplyRules) -> SearchStatus:
        questions = in_force(self.questions.values(), now_ms)
        same = [each for each in questions if each.about.is_same(asked.about)]
        if same and not (rules.reopens_questions and can_reopen(same)):
            return SearchStatus.EXISTS
        if sum(not each.phase.ended for each in self.questions.values()) >= QUESTIONS_MAX:
            return SearchStatus.FULL
        if same:
            number = same[0].number
        else:
            self.count += 1
            number = self.count
        self.questions[number] = QuestionRow(
            number=number,
            about=asked.about,
            views=(asked.sighting,),
            changed_ms=now_ms,
            deadline_ms=now_ms + asked.limit_ms,
        )
        return SearchStatus.DONE

    def _settle(self, asked: op.SettleQuestion, now_ms: int, perform: _Perform) -> SearchStatus:
        row = self.questions.get(asked.number)
        if row is None or row.phase.ended:
            return SearchStatus.ENDED
        advances = asked.phase > row.phase
        needs_person = asked.phase is QuestionPhase.ANSWERED
        if asked.views != len(row.views) or not advances or needs_person:
            return SearchStatus.CONFLICT
        row = replace(row, phase=asked.phase, about=asked.about, reason=asked.reason)
        return self._close(row, now_ms, perform)

    def _answer(self, asked: op.GiveAnswer, now_ms: int, perform: _Perform) -> SearchStatus:
        """Store an answer; it also corrects an earlier one."""
        row = next((each for each in self.questions.values() if each.name == asked.name), None)
        if row is None:
            return SearchStatus.NOT_FOUND
        row = replace(row, answer=asked.label, operator=asked.operator, reason='')
        return self._close(replace(row, phase=QuestionPhase.ANSWERED), now_ms, perform)

    def _close(self, row: QuestionRow, now_ms: int, perform: _Perform) -> SearchStatus:
        self.questions[row.number] = replace(row, changed_ms=now_ms, pictured=())
        self.images = [each for each in self.images if each.number != row.number]
        self._withdraw(row.number, perform)
        # The answers of robots must not push out those of people.
        by_person = row.phase is QuestionPhase.ANSWERED
        ended = [x for x in self.questions.values() if x.phase.ended]
        ended = [x for x in ended if (x.phase is QuestionPhase.ANSWERED) == by_person]
        if len(ended) > QUESTIONS_MAX:
            del self.questions[min(ended, key=lambda each: each.changed_ms).number]
        return SearchStatus.DONE

    def _attach(self, image: QuestionImage) -> SearchStatus:
        row = self.questions.get(image.number)
        if row is None or row.phase is not QuestionPhase.ASKING or image.robot in row.pictured:
            return SearchStatus.CONFLICT
        if len(self.images) >= IMAGES_MAX:
            return SearchStatus.FULL
        self.images.append(image)
        self.questions[row.number] = replace(row, pictured=(*row.pictured, image.robot))
        return SearchStatus.DONE

    # -- looks -------------------------------------------------------------------------------------

    def _add_look(self, asked: op.AddLook, state: Any, perform: _Perform) -> SearchStatus:
        row = self.searches.get(asked.number) or self.questions.get(asked.number)
        if row is None or not (row.phase is SearchPhase.RUNNING or row.phase is QuestionPhase.OPEN):
            return SearchStatus.ENDED
        if any(_in_conflict(look.viewpoint, asked.viewpoint) for look in self.looks.values()):
            return SearchStatus.CONFLICT
        now_ms = state.keyvalue.leases.time_ms
        if isinstance(row, QuestionRow):
            if self._has_task(row, state) or asked.views != len(row.views):
                return SearchStatus.CONFLICT
            if len(self.spent(now_ms)) >= min(asked.budget, VIEWS_MAX):
                return SearchStatus.FULL
        name = f'{_task_prefix(row)}{state.index}'
        place = asked.viewpoint.place
        group = SPARE_TIME + asked.viewpoint.robot
        task = Task(name, place.x, place.y, work=asked.stay_ms / MS_PER_S, group=group)
        added = perform(AddTaskWithPlaces(AddTask(task, attempts_max=1), (place,)))
        if added.status is not TaskResultStatus.DONE:
            return SearchStatus.FULL
        self.looks[name] = PendingLook(row.number, name, asked.viewpoint, now_ms)
        if isinstance(row, QuestionRow):
            self._spent_ms = [*self.spent(now_ms), now_ms]
        return SearchStatus.DONE

    def _has_task(self, question: QuestionRow, state: Any) -> bool:
        """Return whether a question has a look, or a cancelled task whose robot has not stopped."""
        if self._tasks_of(question.number):
            return True
        prefix = _task_prefix(question)
        return any(task.startswith(prefix) for task in state.tasks.live)

    def _end_look(self, asked: op.EndLook, now_ms: int, perform: _Perform) -> SearchStatus:
        if (look := self.looks.pop(asked.task, None)) is None:
            return SearchStatus.ENDED
        perform(CancelTask(look.task, 'the look was withdrawn'))
        if asked.result is not LookResult.DROPPED:
            rows: dict[int, Any] = self.searches if look.number in self.searches else self.questions
            row = rows[look.number]
            views = (*row.views, replace(look.viewpoint, result=asked.result))
            rows[look.number] = replace(row, views=views[-VIEWS_MAX:], changed_ms=now_ms)
        return SearchStatus.DONE

    def _tasks_of(self, number: int) -> list[str]:
        return [each.task for each in self.looks.values() if each.number == number]

    def _withdraw(self, number: int, perform: _Perform) -> None:
        for task in self._tasks_of(number):
            del self.looks[task]
            perform(CancelTask(task, 'the look is no longer needed'))

    # -- images of the state -----------------------------------------------------------------------

    def is_addition(self, command: op.SearchCommand) -> bool:
        """Return whether a command adds a search, a question or a look."""
        return isinstance(command.operation, op.StartSearch | op.OpenQuestion | op.AddLook)

    def expired_outcome(self, index: int) -> op.SearchCommandOutcome:
        """Return the outcome of a command whose result has expired."""
        return op.SearchCommandOutcome(SearchStatus.SESSION_EXPIRED)

    def to_image(self) -> SearchImage | None:
        """Return the state image, or None if the table was never used."""
        if not self.count:
            return None
        return SearchImage(
            count=self.count,
            searches=tuple(self.searches.values()),
            questions=tuple(self.questions.values()),
            looks=tuple(self.looks.values()),
            images=tuple(self.images),
            spent_ms=tuple(self._spent_ms),
        )

    @classmethod
    def restored(cls, image: SearchImage, index: int) -> Self:
        """
        Restore the table from an image.

        :raises ImageError: the image is inconsistent.
        """
        self = cls()
        self.count = image.count
        self.images = list(image.images)
        self._spent_ms = list(image.spent_ms)
        self.searches = {each.number: each for each in image.searches}
        self.questions = {each.number: each for each in image.questions}
        self.looks = {each.task: each for each in image.looks}
        if not {each.number for each in image.looks} <= {*self.searches, *self.questions}:
            raise ImageError('a look has neither a search nor a question')
        return self
