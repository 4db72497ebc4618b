"""
The replicated searches, questions and looks.

One entry both records a look and adds its task, and is refused while the question's previous task
has not ended. So no failover or partition can give a question two tasks.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Self

from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.base.units import HOUR_MS
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.state.replicated_type import ReplicatedType
from swarm_consensus.features.search.protocol import operations as op
from swarm_consensus.features.search.protocol.operations import SearchStatus
from swarm_consensus.features.search.protocol.rows import (
    FoundObjects,
    LookResult,
    PendingLook,
    QuestionImage,
    QuestionPhase,
    QuestionRow,
    SearchPhase,
    SearchRow,
)
from swarm_consensus.features.tasks.protocol.allocation.values import SPARE_TIME, Task
from swarm_consensus.features.tasks.protocol.itinerary import AddTaskWithPlaces
from swarm_consensus.features.tasks.protocol.operations import AddTask, CancelTask, TaskResultStatus

# At most this many are unfinished, and as many ended ones are kept.
SEARCHES_MAX, QUESTIONS_MAX = 8, 200
VIEWS_MAX, IMAGES_MAX = 4_000, 256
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
    own = QuestionPhase.DECIDED, QuestionPhase.NOT_THERE
    return tuple(x for x in questions if x.phase not in own or now_ms - x.changed_ms < HOUR_MS)


def _with_found(row: SearchRow, found: FoundObjects | None) -> SearchRow:
    """
    Replace what a search has found. The floor around a likely object that is gone becomes unseen.

    A robot loses its tracks when it restarts, and the search must not call that floor empty.
    """
    if found is None:
        return row
    grid, bits = row.grid, int.from_bytes(row.seen, 'little')
    ids = {each.id for each in found.objects}
    for each in row.found.objects if found.count == len(found.objects) else ():
        if each.probability <= 0.5 or each.id in ids or any(map(each.is_same, found.objects)):
            continue
        x, y = int((each.x - grid.x) / grid.cell), int((each.y - grid.y) / grid.cell)
        for line in range(max(y - AGAIN_CELLS, 0), min(y + AGAIN_CELLS + 1, grid.rows)):
            for column in range(max(x - AGAIN_CELLS, 0), min(x + AGAIN_CELLS + 1, grid.columns)):
                bits &= ~(1 << line * grid.columns + column)
    return replace(row, found=found, seen=bits.to_bytes(len(row.seen), 'little'))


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
        self._spent_ms: list[int] = []

    def search(self, name: str) -> SearchRow | None:
        """Return the search with this name, or None."""
        return next((each for each in self.searches.values() if each.name == name), None)

    def spent(self, now_ms: int) -> list[int]:
        """Return the times of the looks at questions in the last hour."""
        return [each for each in self._spent_ms if now_ms - each < HOUR_MS]

    def apply_in(
        self, state: Any, command: op.SearchCommand, perform: _Perform
    ) -> tuple[op.SearchCommandOutcome, bool]:
        """Apply an operation, with the tasks that it adds or cancels."""
        asked, now_ms, name = command.operation, state.keyvalue.leases.time_ms, ''
        match asked:
            case op.StartSearch():
                name = asked.name or f'search_{self.count + 1}'
                while not asked.name and self.search(name):
                    name += '_'
                status = self._start(replace(asked, name=name), now_ms)
            case op.EndSearch():
                status = self._end(asked, now_ms, perform)
            case op.ReportFloor():
                status = self._report(asked, now_ms)
            case op.OpenQuestion():
                status = self._open(asked, now_ms)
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

    def _start(self, asked: op.StartSearch, now_ms: int) -> SearchStatus:
        if self.search(asked.name):
            return SearchStatus.EXISTS
        if sum(x.phase is SearchPhase.RUNNING for x in self.searches.values()) >= SEARCHES_MAX:
            return SearchStatus.FULL
        self.count += 1
        area = asked.site, asked.grid, asked.floor, bytes(len(asked.floor))
        times = now_ms, now_ms, now_ms + asked.limit_ms
        self.searches[self.count] = SearchRow(self.count, asked.name, asked.label, *area, *times)
        return SearchStatus.DONE

    def _end(self, asked: op.EndSearch, now_ms: int, perform: _Perform) -> SearchStatus:
        if (row := self.search(asked.name)) is None:
            return SearchStatus.NOT_FOUND
        if row.phase is not SearchPhase.RUNNING:
            return SearchStatus.ENDED
        early = asked.phase is SearchPhase.FINISHED and self._tasks_of(row.number)
        if early or asked.phase is SearchPhase.RUNNING:
            return SearchStatus.CONFLICT
        new = self.searches[row.number] = replace(_with_found(row, asked.found), changed_ms=now_ms)
        if asked.phase is SearchPhase.FINISHED and new.seen != row.seen:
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
            row = replace(row, seen=seen, changed_ms=now_ms, unscanned=tuple(unscanned[:1000]))
        self.searches[row.number] = _with_found(row, asked.found)
        return SearchStatus.DONE

    # -- questions ---------------------------------------------------------------------------------

    def _open(self, asked: op.OpenQuestion, now_ms: int) -> SearchStatus:
        if any(x.about.is_same(asked.about) for x in in_force(self.questions.values(), now_ms)):
            return SearchStatus.EXISTS
        if sum(not each.phase.ended for each in self.questions.values()) >= QUESTIONS_MAX:
            return SearchStatus.FULL
        self.count += 1
        times = now_ms, now_ms + asked.limit_ms
        self.questions[self.count] = QuestionRow(self.count, asked.about, (asked.sighting,), *times)
        return SearchStatus.DONE

    def _settle(self, asked: op.SettleQuestion, now_ms: int, perform: _Perform) -> SearchStatus:
        row = self.questions.get(asked.number)
        if row is None or row.phase.ended:
            return SearchStatus.ENDED
        if asked.views != len(row.views) or not row.phase < asked.phase < QuestionPhase.ANSWERED:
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
        now_ms, prefix = state.keyvalue.leases.time_ms, f'look/{row.name}/'
        robot, place = asked.viewpoint.robot, asked.viewpoint.place
        for other in (each.viewpoint for each in self.looks.values()):
            dx, dy = other.place.x - place.x, other.place.y - place.y
            if other.robot == robot or dx * dx + dy * dy < APART_M**2:
                return SearchStatus.CONFLICT
        if isinstance(row, QuestionRow):
            # A cancelled task is live until its robot has stopped.
            busy = self._tasks_of(row.number) or any(x.startswith(prefix) for x in state.tasks.live)
            if busy or asked.views != len(row.views):
                return SearchStatus.CONFLICT
            if len(self.spent(now_ms)) >= min(asked.budget, VIEWS_MAX):
                return SearchStatus.FULL
        name = f'{prefix}{state.index}'
        task = Task(name, place.x, place.y, work=asked.stay_ms / 1000, group=SPARE_TIME + robot)
        added = perform(AddTaskWithPlaces(AddTask(task, attempts_max=1), (place,)))
        if added.status is not TaskResultStatus.DONE:
            return SearchStatus.FULL
        self.looks[name] = PendingLook(row.number, name, asked.viewpoint, now_ms)
        if isinstance(row, QuestionRow):
            self._spent_ms = [*self.spent(now_ms), now_ms]
        return SearchStatus.DONE

    def _end_look(self, asked: op.EndLook, now_ms: int, perform: _Perform) -> SearchStatus:
        if (look := self.looks.pop(asked.task, None)) is None:
            return SearchStatus.ENDED
        perform(CancelTask(look.task, 'the look was withdrawn'))
        if asked.result is not LookResult.DROPPED:
            rows: dict[int, Any] = self.searches if look.number in self.searches else self.questions
            views = (*rows[look.number].views, replace(look.viewpoint, result=asked.result))
            rows[look.number] = replace(
                rows[look.number], views=views[-VIEWS_MAX:], changed_ms=now_ms
            )
        return SearchStatus.DONE

    def _tasks_of(self, number: int) -> list[str]:
        return [each.task for each in self.looks.values() if each.number == number]

    def _withdraw(self, number: int, perform: _Perform) -> None:
        for task in self._tasks_of(number):
            del self.looks[task]
            perform(CancelTask(task, 'the look is no longer needed'))

    # -- images of the state -----------------------------------------------------------------------

    def expired(self, index: int) -> op.SearchCommandOutcome:
        """Return the outcome of a command whose result has expired."""
        return op.SearchCommandOutcome(SearchStatus.SESSION_EXPIRED)

    def to_image(self) -> SearchImage | None:
        """Return the state image, or None if the table was never used."""
        if not self.count:
            return None
        rows = tuple(self.searches.values()), tuple(self.questions.values())
        looks = tuple(self.looks.values())
        return SearchImage(self.count, *rows, looks, tuple(self.images), tuple(self._spent_ms))

    @classmethod
    def restored(cls, image: SearchImage, index: int) -> Self:
        """
        Restore the table from an image.

        :raises ImageError: the image is inconsistent.
        """
        self = cls()
        self.count, self.images, self._spent_ms = image.count, [*image.images], [*image.spent_ms]
        self.searches = {each.number: each for each in image.searches}
        self.questions = {each.number: each for each in image.questions}
        self.looks = {each.task: each for each in image.looks}
        if not {each.number for each in image.looks} <= {*self.searches, *self.questions}:
            raise ImageError('a look has neither a search nor a question')
        return self
