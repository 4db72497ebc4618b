"""
The fields that the history uses of each stream's records.

Programs can append anything to a stream, so a record is validated before use, and only these fields
reach the page.
"""

from __future__ import annotations

from typing import Generic, TypeVar

import msgspec

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.views.history.reader import RecordSpan

T = TypeVar('T')

# The numbers of TaskState.msg, MissionState.msg and MemberEvent.msg, from 1.
TASK_STATUSES = ('OPEN', 'AWARDED', 'STARTED', 'STOPPING', 'DONE', 'FAILED', 'CANCELLED', 'EXPIRED')
MISSION_STATUSES = ('RUNNING', 'COMPLETED', 'FAILED', 'CANCELLED', 'NONDETERMINISTIC')
MEMBER_EVENTS = (
    *('JOINED', 'SUSPECTED', 'REFUTED', 'DIED'),
    *('LEFT', 'RETURNED', 'REBOOTED', 'FORGOTTEN'),
)


@value
class LoggedDecision:
    """A record of `decisions`; `robots` is 0 for a proposed value, which has no confidence."""

    subject: str
    revision: int
    choice: str
    confidence: float
    level: Level
    status: Status
    robots: int
    reason: str


@value
class LoggedTask:
    """A record of `tasks`."""

    task: str
    status: int
    robots: tuple[str, ...]
    holders: tuple[str, ...]
    reason: str
    x: float
    y: float


@value
class LoggedMission:
    """A record of `missions`."""

    mission: str
    name: str
    status: int
    worker: str
    reason: str
    under_way: tuple[str, ...]


@value
class LoggedMember:
    """A record of `members`."""

    event: int
    robot: str
    accuser: str


@value
class LoggedObject:
    """A record of `objects`; earlier releases do not write the fields that have defaults."""

    event: str
    id: str
    probabilities: dict[str, float]
    status: int
    position: tuple[float, float, float]
    covariance: tuple[float, ...] = ()
    count: int | None = None
    incarnation: int | None = None

    @property
    def likeliest(self) -> tuple[str, float]:
        """Return the likeliest label and its probability."""
        return max(self.probabilities.items(), key=lambda each: each[1], default=('', 0.0))


@value
class LoggedPosition:
    """A record of `positions`."""

    event: str
    position: tuple[float, float, float]
    incarnation: int


@value
class LoggedStop:
    """A record of `stops`."""

    event: str
    stop: str


@value
class TimedRecord(Generic[T]):
    """A valid record; `time_s` is on the robot's clock."""

    offset: int
    time_s: float
    fields: T


def validated(span: RecordSpan, kind: type[T]) -> tuple[list[TimedRecord[T]], int]:
    """Return the valid records of a span, and the number of damaged or invalid ones."""
    valid = []
    for record in span.records:
        try:
            fields = msgspec.convert(record.value, kind, from_attributes=True)
        except msgspec.ValidationError:
            continue
        valid.append(TimedRecord(record.offset, record.time_s, fields))
    return valid, span.damaged + len(span.records) - len(valid)


def name_of(number: int, names: tuple[str, ...]) -> str:
    """Return the name of a constant, or its number if a newer release has added it."""
    return names[number - 1] if 0 < number <= len(names) else str(number)
