"""The findings about the swarm's tasks, and about this robot's worker."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from itertools import islice, takewhile

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.findings import acknowledged, and_more, first_seen
from swarm_consensus.features.tasks.protocol.explainer import WorkExplainer
from swarm_consensus.features.tasks.protocol.explanations import (
    TaskCause,
    WorkerActivity,
    WorkerSummary,
)
from swarm_consensus.features.tasks.protocol.record import TaskRecord, TaskStatus

# How long a cause must last until it is reported.
_IMPOSSIBLE_S: dict[str, int] = {
    **dict.fromkeys((TaskCause.NO_CAPABILITY, TaskCause.PAYLOAD, TaskCause.TEAM_TOO_SMALL), 10),
    **dict.fromkeys((TaskCause.NO_WORKER, TaskCause.OUT_OF_RANGE), 30),
    TaskCause.UNREACHABLE: 0,
}
STALLED_S = 60
LOAD_WAIT_S = 20
FAILURES_MAX = 5
# An explanation costs a pass over the robots, so each call explains at most three times as many.
SAMPLE = 20

PAUSE_LONG_S = 30
PAUSES_MAX, PAUSES_WINDOW_S = 3, 300
# A Nav2 that restarts every minute stays reported between its restarts.
NAV2_LOSS_S = 120
_INTENDED = ('stop', 'charging')
_LOST = (TaskStatus.FAILED, TaskStatus.EXPIRED)


class TaskFindings:
    """Finds the tasks that do not get done; every robot derives the same from the log."""

    def __init__(self, core: Core) -> None:
        self._core = core
        # Since when each watched task has had a cause for a finding, by the finding's code.
        self._since_ns: dict[tuple[str, str], int] = {}
        self._unvisited: Iterator[str] = iter(())
        # The log index of the newest award or completion.
        self._progress = 0
        # For each carried load, the log time at which its robot was last stopped or charging.
        self._away_ms: dict[str, int] = {}

    def failed(self) -> Iterator[Finding]:
        """Yield the finding about the failed and expired tasks that are not acknowledged."""
        state = self._core.state
        seen = acknowledged(state, 'tasks-failed')
        new = takewhile(lambda x: x.changed_index > seen, state.tasks.newest_ended())
        if lost := [each for each in new if each.status in _LOST]:
            yield Finding(
                'tasks-failed',
                f"task '{lost[0].name}' {lost[0].status.name.lower()}: {lost[0].reason[:200]}"
                + and_more(len(lost), 'failed or expired task'),
                'see `swarm tasks list --ended`; then run `swarm acknowledge tasks-failed`',
                shared=True,
                event=lost[0].changed_index,
            )

    def loads(self, explainer: WorkExplainer) -> Iterator[Finding]:
        """Yield the finding about the transports whose loads are waiting."""
        state, found = self._core.state, {}
        now_ms = state.keyvalue.leases.time_ms
        carried = filter(state.tasks.carried, state.tasks.live)
        self._away_ms = {name: self._away_ms.get(name, 0) for name in carried}
        for name in self._away_ms:
            record, trip = state.tasks.live[name], state.tasks.itineraries[name]
            if self._core.interlock.stopped or explainer.charges(trip.carrier):
                self._away_ms[name] = now_ms
            # The award that follows a charge or a stop takes a moment.
            waited_s = (now_ms - max(record.changed_ms, self._away_ms[name])) / 1000
            excused = trip.resumable and waited_s < LOAD_WAIT_S
            if record.failures >= record.attempts_max or not (record.holders or excused):
                failed = f'; it has failed {record.failures} times' * (record.failures > 1)
                found[name] = explainer.explain(record).text + failed
        if found:
            fix = f'find the load and run `swarm tasks resolve {min(found)}`'
            if not state.tasks.itineraries[min(found)].unconfirmed:
                fix = f'bring the robot back, or {fix}'
            yield Finding('load-waiting', _text('needs a person', found), fix, shared=True)

    def waiting(self, explainer: WorkExplainer, now_ns: int) -> Iterator[Finding]:
        """Yield the findings about live tasks."""
        state = self._core.state
        if self._core.interlock.stopped:
            self._since_ns = {}
            return
        live = state.tasks.live.values()
        award = max([x.award for x in live if x.award], default=0)
        # A short task is awarded and done between two calls.
        ended = islice(state.tasks.newest_ended(), 1)
        newest = max([award, *[x.changed_index for x in ended if x.status is TaskStatus.DONE]])
        progress, self._progress = newest > self._progress, max(newest, self._progress)
        causes: dict[tuple[str, str], tuple[int, str]] = {}
        for record in self._sample():
            if record.task.opens_ms > state.keyvalue.leases.time_ms:
                continue
            why = explainer.explain(record)
            if why.code in _IMPOSSIBLE_S:
                causes['task-impossible', record.name] = _IMPOSSIBLE_S[why.code], why.text
            elif (
                why.code == TaskCause.UNAVAILABLE
                or (why.code == TaskCause.BIDDING and not progress)
                or (why.code == TaskCause.UNKNOWN and not (progress or award))
            ):
                causes['tasks-stalled', record.name] = STALLED_S, why.text
        self._since_ns = first_seen(self._since_ns, causes, now_ns)
        found: dict[str, dict[str, str]] = {'task-impossible': {}, 'tasks-stalled': {}}
        for (code, name), (grace_s, text) in causes.items():
            if now_ns - self._since_ns[code, name] >= grace_s * SECOND:
                found[code][name] = text
        for record in [each for each in live if each.failures >= FAILURES_MAX]:
            found['tasks-stalled'][record.name] = f'it has failed {record.failures} times'
        fix = '`swarm tasks list` says why each task waits'
        if tasks := found['task-impossible']:
            fix_it = f'start a robot that can, or cancel the task; {fix}'
            yield Finding('task-impossible', _text('cannot be done', tasks), fix_it, shared=True)
        if tasks := found['tasks-stalled']:
            yield Finding('tasks-stalled', _text('makes no progress', tasks), fix, shared=True)

    def _sample(self) -> list[TaskRecord]:
        """Return the watched open tasks, the next ones in turn, and one of each kind."""
        live = self._core.state.tasks.live
        watched = sorted(self._since_ns, key=self._since_ns.__getitem__)
        names = [
            name
            for code in ('task-impossible', 'tasks-stalled')
            for name in [name for each, name in watched if each == code][: SAMPLE // 2]
        ]
        if not (in_turn := list(islice(self._unvisited, SAMPLE))):
            self._unvisited = iter(list(live))
            in_turn = list(islice(self._unvisited, SAMPLE))
        kinds = {x.task.capabilities: x.name for x in live.values() if x.status is TaskStatus.OPEN}
        chosen = dict.fromkeys((*names, *in_turn, *islice(kinds.values(), SAMPLE)))
        return [live[x] for x in chosen if x in live and live[x].status is TaskStatus.OPEN]


def _text(what: str, tasks: dict[str, str]) -> str:
    first = min(tasks)
    return f"task '{first}' {what}: {tasks[first]}" + ' (and other tasks)' * (len(tasks) > 1)


class WorkerFindings:
    """Finds what keeps this robot's worker from working."""

    def __init__(self) -> None:
        self._available = False
        self._paused_ns: int | None = None
        # The starts of the newest pauses that interrupted the worker.
        self._pauses_ns: deque[int] = deque(maxlen=PAUSES_MAX)
        self._reason = ''
        self._nav2_lost: tuple[int, str] | None = None

    def note(self, available: bool, paused: bool, code: str, reason: str, now_ns: int) -> None:
        """Record a state of the worker; one that is neither available nor paused is off duty."""
        self._available = available or (paused and self._available)
        if not paused or code in _INTENDED:
            self._paused_ns = None
            return
        if self._paused_ns is None:
            self._paused_ns = now_ns
            if self._available:
                self._pauses_ns.append(now_ns)
        self._reason = reason or code or 'it gives no reason'
        if self._available and code.startswith('nav2'):
            self._nav2_lost = now_ns, self._reason

    def findings(self, own: WorkerSummary | None, now_ns: int) -> Iterator[Finding]:
        """Yield at most one finding, given the swarm's view of the worker."""
        if own is not None and own.state == WorkerActivity.OFF_DUTY:
            return
        if own is not None and own.state == WorkerActivity.SILENT:
            self._paused_ns = None
            text = 'the worker has stopped reporting, without going off duty'
            yield Finding('worker-silent', text, 'restart it, and see its log')
        elif own is not None and own.state == WorkerActivity.SUSPECT:
            text = f'the robot is suspect: {own.reason}'
            yield Finding('worker-suspect', text, 'inspect it; a completed task clears this')
        elif text := self._pauses(now_ns):
            yield Finding('worker-paused', text)

    def _pauses(self, now_ns: int) -> str:
        if self._paused_ns is not None and now_ns - self._paused_ns >= PAUSE_LONG_S * SECOND:
            return f'the worker is paused for over {PAUSE_LONG_S} s: {self._reason}'
        if sum(now_ns - x < PAUSES_WINDOW_S * SECOND for x in self._pauses_ns) >= PAUSES_MAX:
            return f'the worker is paused repeatedly, most recently because: {self._reason}'
        if self._nav2_lost and now_ns - self._nav2_lost[0] < NAV2_LOSS_S * SECOND:
            return f'the worker lost its Nav2 in the last {NAV2_LOSS_S} s: {self._nav2_lost[1]}'
        return ''
