"""
The records of the stream `work_record`, as JSON (docs/history.md).

Every robot derives the same entries from the Raft log, and dates them by its own wall clock. They
are stored, so a field never changes its meaning, and a new one has a default.
"""

from __future__ import annotations

from msgspec import Struct

# The `action` of the release of a stop.
RELEASE_STOP = 'RELEASE_STOP'


class RecordEntry(Struct, kw_only=True, omit_defaults=True, tag_field='kind'):
    """
    The fields of all entries; the recorder sets them.

    :param index: log index of the change; for a stop, the index that the robot had applied.
    :param generation: of the swarm; two generations may use the same index.
    :param late: whether the robot was off or cut off, so that the change may be much older.
    """

    index: int = 0
    generation: int = 0
    late: bool = False


class OrderEntry(RecordEntry, tag='order', kw_only=True):
    """
    A change of a task.

    :param added: log index at which the task was added; names are reused.
    :param previous: log index of its previous change; 0 for the first.
    :param at: the name of its place, or else the coordinates; likewise `to`.
    :param asked_by: in the first entry, the mission, schedule or search that has added the task.
    """

    name: str
    status: str
    added: int
    previous: int = 0
    at: str = ''
    to: str = ''
    robots: tuple[str, ...] = ()
    reason: str = ''
    asked_by: str = ''


class MissionStatusEntry(RecordEntry, tag='mission', kw_only=True):
    """A change of the status of a mission, or of the signals that it awaits."""

    name: str
    status: str
    reason: str = ''
    asked_by: str = ''


class ControlEntry(RecordEntry, tag='control', kw_only=True):
    """
    An operator's change.

    :param action: such as PARK_ALL or OUT_OF_SERVICE.
    :param name: the robot, task, location, area, schedule or stop that it concerns, if any.
    """

    action: str
    name: str = ''
    at: str = ''
    reason: str = ''


class StopEntry(RecordEntry, tag='stop', kw_only=True):
    """A stop has reached this robot. It is not in the log, unlike its release."""

    name: str


class FindingEntry(RecordEntry, tag='finding', kw_only=True):
    """
    A finding has appeared, or has cleared.

    :param robot: the robot that reports it; '' if it concerns the whole swarm.
    :param seen_ms: when that happened, since 1970. Without a quorum, the entry comes much later.
    """

    code: str
    text: str
    seen_ms: int
    robot: str = ''
    cleared: bool = False


class RequesterEntry(RecordEntry, tag='requester', kw_only=True):
    """
    Who has asked for the change at log index `change`, or for the stop with the name `stop`.

    :param asked_by: the name that the caller gave, such as the role of a token; '' if it gave none.
    :param through: the station whose key has signed the call, or else the robot that was called.
    """

    change: int = 0
    stop: str = ''
    asked_by: str = ''
    through: str = ''


class GapEntry(RecordEntry, tag='gap', kw_only=True):
    """This robot has not seen the log between its previous entry and `index`."""


Note = FindingEntry | RequesterEntry
AnyEntry = OrderEntry | MissionStatusEntry | ControlEntry | StopEntry | GapEntry | Note
