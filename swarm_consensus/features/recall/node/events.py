"""Memories created from published decisions and finished tasks and missions."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from swarm_consensus.core.decisions.types import Level, Status
from swarm_consensus.features.recall.protocol.messages import Memory
from swarm_consensus.msg import Decision, MissionState, TaskState

_TASKS = {
    TaskState.DONE: 'is done',
    TaskState.FAILED: 'has failed',
    TaskState.CANCELLED: 'was cancelled',
    TaskState.EXPIRED: 'has expired',
}
_MISSIONS = {
    MissionState.COMPLETED: 'is completed',
    MissionState.FAILED: 'has failed',
    MissionState.CANCELLED: 'was cancelled',
}


class DecisionMemories:
    """Converts decisions to memories; fused decisions only when they change."""

    def __init__(self) -> None:
        self._fused: dict[str, str] = {}

    def __call__(self, message: Decision, time_ns: int) -> Memory | None:
        """Return the memory for a decision, or None if it is not worth storing."""
        if message.status != Status.DECIDED:
            return None
        subject, choice = message.subject, message.choice
        event = f'decision/{subject}/{message.revision}'
        if message.level == Level.FUSED:
            if self._fused.get(subject) == choice:
                return None
            self._fused[subject] = choice
            # No shared event ID: each robot reaches a fused decision at a different time.
            event = ''
        confidence = min(1.0, max(0.0, message.confidence))
        text = f'{_words(subject)}: {_words(choice)}'
        return Memory(0, 'decision', text, time_ns, (), subject, event, confidence)


def ended_task(message: TaskState, time_ns: int) -> Memory | None:
    """Return the memory for a finished task, or None if it is unfinished."""
    how = _TASKS.get(message.status)
    if how is None:
        return None
    by = f' by {", ".join(message.robots)}' if message.robots else ''
    text = f'task {message.task} {how}{by}' + (f': {message.reason}' if message.reason else '')
    event = f'task/{message.task}/{message.index}'
    return Memory(0, 'task', text, time_ns, (message.x, message.y), message.task, event)


def ended_mission(message: MissionState, time_ns: int) -> Memory | None:
    """Return the memory for a finished mission, or None if it is unfinished."""
    how = _MISSIONS.get(message.status)
    if how is None:
        return None
    text = f'mission {message.mission} ({_words(message.name)}) {how}'
    text += f': {message.reason}' if message.reason else ''
    event = f'mission/{message.mission}/{message.epoch}/{message.run}'
    return Memory(0, 'mission', text, time_ns, (), message.mission, event)


def makers() -> Mapping[str, Callable[[Any, int], Memory | None]]:
    """Return the message-to-memory converters, keyed by topic."""
    return {
        'decision': DecisionMemories(),
        'task_events': ended_task,
        'mission_events': ended_mission,
    }


def _words(name: str) -> str:
    return name.replace('_', ' ')
