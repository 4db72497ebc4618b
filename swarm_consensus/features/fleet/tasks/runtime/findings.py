"""The findings about the swarm's tasks."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice, takewhile
import shlex
from typing import NamedTuple

from swarm_consensus.core.base.units import MS_PER_S, SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.findings import acknowledged, and_more, first_seen
from swarm_consensus.features.fleet.site.blockages import PASSING_S, FloorState
from swarm_consensus.features.fleet.tasks.finding_kinds import (
    LOAD_WAITING,
    TASK_IMPOSSIBLE,
    TASKS_FAILED,
    TASKS_STALLED,
)
from swarm_consensus.features.fleet.tasks.protocol.explainer import WorkExplainer
from swarm_consensus.features.fleet.tasks.protocol.explanations import TaskCause
from swarm_consensus.features.fleet.tasks.protocol.itinerary import DISOWNED
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks

# The causes that make a task impossible, and how long each must last until it is reported.
_IMPOSSIBLE_S: dict[str, int] = {
    TaskCause.UNREACHABLE: 0,
    TaskCause.NO_CAPABILITY: 10,
    TaskCause.PAYLOAD: 10,
    TaskCause.TEAM_TOO_SMALL: 10,
    TaskCause.NO_WORKER: 30,
    TaskCause.OUT_OF_RANGE: 30,
}
# A task that could be done is reported after this long without progress.
STALLED_S = 60
# A robot has this long to resume its transport before a person is called.
LOAD_WAIT_S = 20
# A task that has failed this often counts as stalled.
FAILURES_MAX = 5
# An explanation costs a pass over the robots, so each call explains only three samples of at most
# this many tasks; see `_sample`.
SAMPLE = 20
# The reason of a failed task is cut to this length.
_REASON_CHARACTERS = 200

_FAILED_OR_EXPIRED = (TaskStatus.FAILED, TaskStatus.EXPIRED)


class _Watched(NamedTuple):
    """A task that has a cause for the finding with this code."""

    code: str
    task: str


class _Cause(NamedTuple):
    """Why a task waits, and how long that must last until it is reported."""

    text: str
    grace_s: int


class TaskFindings:
    """Finds the tasks that do not get done; every robot derives the same from the log."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._state = with_tasks(core.state)
        self._floor = core.shared(FloorState)
        # Since when each watched task has had its cause without interruption.
        self._since_ns: dict[_Watched, int] = {}
        # The live tasks that the current round of sampling has not reached yet.
        self._unvisited: Iterator[str] = iter(())
        # The log index of the newest award or completion.
        self._progress_index = 0
        # For each carried load, the log time at which its robot was last stopped or charging.
        self._away_ms: dict[str, int] = {}

    def failed(self) -> Iterator[Finding]:
        """Yield the finding about the failed and expired tasks that are not acknowledged."""
        state = self._state
        seen_index = acknowledged(state.keyvalue, TASKS_FAILED.code)
        unseen = takewhile(lambda each: each.changed_index > seen_index, state.tasks.newest_ended())
        failed = [record for record in unseen if record.status in _FAILED_OR_EXPIRED]
        if not failed:
            return
        newest = failed[0]
        reason = newest.reason[:_REASON_CHARACTERS]
        yield TASKS_FAILED.finding(
            f"task '{newest.name}' {newest.status.name.lower()}: {reason}"
            + and_more(len(failed), 'failed or expired task'),
            'see `swarm tasks list --ended`; then run `swarm acknowledge tasks-failed`',
            shared=True,
            event=newest.changed_index,
        )

    def loads(self, explainer: WorkExplainer) -> Iterator[Finding]:
        """Yield the finding about the transports whose loads are waiting."""
        book = self._state.tasks
        now_ms = self._state.keyvalue.leases.time_ms
        carried = book.carried_tasks()
        self._away_ms = {name: self._away_ms.get(name, 0) for name in carried}
        texts: dict[str, str] = {}
        for name in carried:
            if self._core.interlock.paused or explainer.charges(book.itineraries[name].carrier):
                self._away_ms[name] = now_ms
            if explainer.awaits_confirmation(name):
                continue
            record = book.live[name]
            # The finding names the first task, and says whether there is another.
            if len(texts) < 2 and self._needs_person(record, now_ms):
                texts[name] = explainer.explain(record).text
                if record.failures > 1:
                    texts[name] += f'; it has failed {record.failures} times'
        if texts:
            first = min(texts)
            fix = (
                'find the load; if it is back at its pickup, run '
                f'`swarm tasks resolve {shlex.quote(first)} at-pickup`, '
                'else end that command with on-robot, delivered or give-up'
            )
            trip = book.itineraries[first]
            if not (trip.unconfirmed or trip.cancelled) and book.live[first].reason != DISOWNED:
                fix = f'bring the robot back, or {fix}'
            yield LOAD_WAITING.finding(
                _text('needs a person', texts), fix, shared=True, about=first
            )

    def _needs_person(self, record: TaskRecord, now_ms: int) -> bool:
        """Return whether a transport with a carried load is unlikely to continue by itself."""
        if record.failures >= record.attempts_max or record.reason == DISOWNED:
            return True
        if record.holders:
            return False
        if not self._state.tasks.itineraries[record.name].resumable:
            return True
        # The award that follows a charge or a stop takes a moment.
        waited_ms = now_ms - max(record.changed_ms, self._away_ms[record.name])
        return waited_ms >= LOAD_WAIT_S * MS_PER_S

    def waiting(self, explainer: WorkExplainer, now_ns: int) -> Iterator[Finding]:
        """Yield the findings about live tasks."""
        if self._core.interlock.paused:
            self._since_ns = {}
            return
        causes = self._causes(explainer)
        self._since_ns = first_seen(self._since_ns, causes, now_ns)
        texts: dict[str, dict[str, str]] = {TASK_IMPOSSIBLE.code: {}, TASKS_STALLED.code: {}}
        for watched, cause in causes.items():
            if now_ns - self._since_ns[watched] >= cause.grace_s * SECOND:
                texts[watched.code][watched.task] = cause.text
        for record in self._state.tasks.live.values():
            if record.failures >= FAILURES_MAX:
                texts[TASKS_STALLED.code][record.name] = f'it has failed {record.failures} times'
        hint = '`swarm tasks list` says why each task waits'
        if impossible := texts[TASK_IMPOSSIBLE.code]:
            fix = f'start a robot that can, or cancel the task; {hint}'
            yield TASK_IMPOSSIBLE.finding(
                _text('cannot be done', impossible), fix, shared=True, about=min(impossible)
            )
        if stalled := texts[TASKS_STALLED.code]:
            yield TASKS_STALLED.finding(
                _text('makes no progress', stalled), hint, shared=True, about=min(stalled)
            )

    def _causes(self, explainer: WorkExplainer) -> dict[_Watched, _Cause]:
        """Return the sampled tasks that are impossible or stalled at present."""
        now_ms = self._state.keyvalue.leases.time_ms
        stalling = self._stalling_causes()
        causes: dict[_Watched, _Cause] = {}
        for record in self._sample():
            if record.task.opens_ms > now_ms:
                continue
            why = explainer.explain(record, with_queue=False)
            if why.code in _IMPOSSIBLE_S:
                causes[_Watched(TASK_IMPOSSIBLE.code, record.name)] = _Cause(
                    why.text, _IMPOSSIBLE_S[why.code]
                )
            elif why.code == TaskCause.CLOSED_OFF and self._floor.has_obstacles:
                causes[_Watched(TASKS_STALLED.code, record.name)] = _Cause(why.text, PASSING_S)
            elif why.code in stalling or why.code == TaskCause.CLOSED_OFF:
                causes[_Watched(TASKS_STALLED.code, record.name)] = _Cause(why.text, STALLED_S)
        return causes

    def _stalling_causes(self) -> set[str]:
        """Record the swarm's progress since the last call; return the causes that mean a stall."""
        book = self._state.tasks
        newest_award = max([record.award for record in book.held()], default=0)
        newest_index = newest_award
        # A short task is awarded and done between two calls.
        newest_ended = next(iter(book.newest_ended()), None)
        if newest_ended is not None and newest_ended.status is TaskStatus.DONE:
            newest_index = max(newest_index, newest_ended.changed_index)
        if newest_index > self._progress_index:
            self._progress_index = newest_index
            return {TaskCause.UNAVAILABLE}
        if newest_award:
            # A robot is at work, so a task with an unknown cause may just be waiting for it.
            return {TaskCause.UNAVAILABLE, TaskCause.BIDDING}
        return {TaskCause.UNAVAILABLE, TaskCause.BIDDING, TaskCause.UNKNOWN}

    def _sample(self) -> list[TaskRecord]:
        """Return open tasks: those watched longest, the next in turn, and one of each kind."""
        live = self._state.tasks.live
        longest_first = sorted(self._since_ns, key=lambda watched: self._since_ns[watched])
        names: list[str] = []
        for code in (TASK_IMPOSSIBLE.code, TASKS_STALLED.code):
            with_code = [watched.task for watched in longest_first if watched.code == code]
            names += with_code[: SAMPLE // 2]
        names += self._next_in_turn()
        by_capabilities = {
            record.task.capabilities: record.name
            for record in live.values()
            if record.status is TaskStatus.OPEN
        }
        names += islice(by_capabilities.values(), SAMPLE)
        records = [live[name] for name in dict.fromkeys(names) if name in live]
        return [record for record in records if record.status is TaskStatus.OPEN]

    def _next_in_turn(self) -> list[str]:
        """Return the next names of the current round over all live tasks, or of a new round."""
        names = list(islice(self._unvisited, SAMPLE))
        if not names:
            self._unvisited = iter(list(self._state.tasks.live))
            names = list(islice(self._unvisited, SAMPLE))
        return names


def _text(problem: str, reasons: dict[str, str]) -> str:
    """Describe the first task, and whether the others share its reason; `reasons` is by task."""
    first = min(reasons)
    text = f"task '{first}' {problem}: {reasons[first]}"
    if len(set(reasons.values())) > 1:
        return f'{text} (and other tasks)'
    return f'{text} (like other tasks)' if len(reasons) > 1 else text
