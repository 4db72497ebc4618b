"""
Groups the history of a mission into steps and their attempts.

Robots report an event as a kind and a text (features/fleet/missions/engine/texts.py), so the
numbers that connect events are parsed from that text. An event that does not match is a step of its
own.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
import re
from typing import Protocol

from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.features.fleet.missions.protocol.activity_policy import (
    ROBOT_ACTIVITY,
    SEARCH_ACTIVITY,
    TASK_ACTIVITY,
)


class _Event(Protocol):
    """An event as in msg/MissionEvent.msg."""

    @property
    def time(self) -> float: ...
    @property
    def kind(self) -> str: ...
    @property
    def text(self) -> str: ...


@dataclass(slots=True)
class TimelineAttempt:
    """
    An attempt of an activity; times are as in `TimelineStep`.

    :param robot: '' if no robot has started it.
    """

    number: int
    robot: str
    start_s: float
    end_s: float | None = None
    status: str = 'running'
    text: str = ''


@dataclass(slots=True)
class TimelineStep:
    """
    An activity, robot reservation, timer or child mission, or a single event such as a signal.

    :param start_s: committed time since the start of the run.
    :param end_s: None if the history has no end of the step.
    :param status: for an activity, that of its newest attempt; '' for a single event.
    :param text: the input, or the text of a single event.
    """

    kind: str
    name: str
    start_s: float
    end_s: float | None = None
    status: str = ''
    text: str = ''
    attempts: list[TimelineAttempt] = field(default_factory=list)


_NAMED = r"(?P<step>\d+) '(?P<name>.*?)'(?: on \S+)? with (?P<text>.*)"
_ATTEMPT = r'attempt (?P<attempt>\d+) of activity (?P<step>\d+)'
# Kind of the step and pattern, by kind of the event.
_STARTS = {
    'ActivityScheduled': ('activity', f'activity {_NAMED}'),
    'ChildStarted': ('child', f'child {_NAMED}'),
    'TimerStarted': ('timer', r'timer (?P<step>\d+) of (?P<name>\d+) ms(?P<text>)'),
}
# New status and pattern, by kind of the event.
_CHANGES = {
    'ActivityStarted': ('running', rf'{_ATTEMPT} begun by (?P<robot>.*)'),
    'ActivityCompleted': ('completed', r'activity (?P<step>\d+) completed with (?P<text>.*)'),
    'ActivityFailed': ('failed', rf'{_ATTEMPT} failed with (?P<text>.*)'),
    'ActivityTimedOut': ('timed out', rf'{_ATTEMPT} (?P<text>.*)'),
    'ActivityLost': ('lost', rf'{_ATTEMPT} lost, (?P<text>.*)'),
    'ActivityCancelled': ('cancelled', r'activity (?P<step>\d+) cancelled'),
    'ActivityCancelRequested': ('cancelling', r'.* of activity (?P<step>\d+)'),
    'TimerFired': ('fired', r'timer (?P<step>\d+) fired'),
    'TimerCancelled': ('cancelled', r'.* of timer (?P<step>\d+)'),
    'ChildEnded': ('', r'child (?P<step>\d+) ended, (?P<status>\w+)'),
    'ChildCancelRequested': ('cancelling', r'.* of child (?P<step>\d+)'),
}
_EVENT_NAMES = {
    'MissionStarted': 'Started',
    'WorkerChanged': 'Worker',
    'SignalReceived': 'Signal',
    'CancelRequested': 'Cancel requested',
    'ContinueAdvised': 'Continue advised',
    'SideEffectRecorded': 'Side effect',
    'VersionMarked': 'Version',
    'MissionCompleted': 'Completed',
    'MissionFailed': 'Failed',
    'MissionCancelled': 'Cancelled',
    'MissionContinued': 'Continued',
}


def timeline(history: Iterable[_Event]) -> list[TimelineStep]:
    """Return the steps of one run, in the order in which they started."""
    steps: list[TimelineStep] = []
    numbered: dict[str, TimelineStep] = {}
    origin_s = None
    for event in history:
        origin_s = event.time if origin_s is None else origin_s
        at_s = round(event.time - origin_s, 3)
        kind, started = _parse(_STARTS, event)
        status, changed = _parse(_CHANGES, event)
        if started:
            steps.append(_step(kind, started, at_s))
            numbered[started['step']] = steps[-1]
        elif changed and changed['step'] in numbered:
            _change(numbered[changed['step']], status or changed['status'].lower(), changed, at_s)
        else:
            name = _EVENT_NAMES.get(event.kind, event.kind)
            steps.append(TimelineStep('event', name, at_s, at_s, text=event.text))
    return steps


def _parse(patterns: dict[str, tuple[str, str]], event: _Event) -> tuple[str, dict[str, str]]:
    label, pattern = patterns.get(event.kind, ('', ''))
    match = re.fullmatch(pattern, event.text, re.DOTALL) if pattern else None
    return label, {} if match is None else match.groupdict()


def _step(kind: str, found: dict[str, str], at_s: float) -> TimelineStep:
    name = found['name']
    if kind == 'timer':
        name = f'Timer of {int(name) / MS_PER_S:g} s'
    elif name == ROBOT_ACTIVITY:
        kind, name = 'robot', 'Reserve a robot'
    elif name == TASK_ACTIVITY:
        name = 'Task'
    elif name == SEARCH_ACTIVITY:
        name = 'Search'
    status = 'running' if kind == 'child' else 'waiting'
    return TimelineStep(kind, name, at_s, status=status, text=found['text'])


def _change(step: TimelineStep, status: str, found: dict[str, str], at_s: float) -> None:
    if status == 'cancelling':
        # The request may arrive after the step has ended.
        step.status = status if step.end_s is None else step.status
        return
    if (step.kind, status) == ('robot', 'cancelled') and step.attempts:
        status = 'released'
    step.status, step.end_s = status, None if status == 'running' else at_s
    known = step.attempts[-1].number if step.attempts else 0
    if int(found.get('attempt', known)) != known:
        step.attempts.append(TimelineAttempt(int(found['attempt']), found.get('robot', ''), at_s))
    if step.end_s is not None and step.attempts and step.attempts[-1].end_s is None:
        attempt = step.attempts[-1]
        attempt.end_s, attempt.status, attempt.text = at_s, status, found.get('text', '')
