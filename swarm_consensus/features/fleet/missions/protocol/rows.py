"""State of one mission, in memory and in state images."""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from swarm_consensus.core.base.bounds import SIGNED, Bounds
from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.missions.protocol.bounds import (
    APPEND_EVENTS_MAX,
    CODES_MAX,
    HISTORY_EVENTS_LIMIT,
    MISSIONS_MAX,
    MissionId,
    Name,
    Payload,
    Text,
)
from swarm_consensus.features.fleet.missions.protocol.events import (
    COMMAND_TYPES,
    ActivityScheduled,
    ContinueAdvised,
    MissionStarted,
    MissionStatus,
    Recorded,
    VersionMarked,
    event_bytes,
)

# The length is checked only after a whole operation, which may add an event for each open step.
_HISTORY_MAX = 2 * (HISTORY_EVENTS_LIMIT + 2 * APPEND_EVENTS_MAX + 64)
_LARGE_HISTORY = 100


class ActivityState(IntEnum):
    """State of an unfinished activity; the values are stored in snapshots."""

    WAITING = 1  # the next attempt is not due yet
    READY = 2  # an attempt may start
    RUNNING = 3


_STATES = frozenset(map(int, ActivityState))


class Activity:
    """
    An unfinished activity.

    :ivar attempt: number of the running or next attempt, from 1.
    :ivar robot: robot that runs it; '' if there is none.
    :ivar lease: lease of that robot.
    :ivar cancel_asked: whether cancellation was requested.
    :ivar repeated: whether an earlier attempt has an unknown outcome.
    :ivar beat: progress details from the last heartbeat.
    """

    __slots__ = (
        'attempt',
        'beat',
        'cancel_asked',
        'lease',
        'repeated',
        'robot',
        'scheduled',
        'state',
    )

    def __init__(self, scheduled: ActivityScheduled) -> None:
        self.scheduled = scheduled
        self.attempt = 1
        self.state = ActivityState.READY
        self.robot = ''
        self.lease = 0
        self.cancel_asked = False
        self.repeated = False
        self.beat = b''


# number, attempt, state, robot, lease, cancel asked, repeated, beat
ActivityRow = tuple[int, int, int, str, int, bool, bool, Payload]


@value
class MissionImage:
    """State image of a mission; the fields match MissionRow."""

    mission: MissionId
    name: Name
    begun: int
    ended: int
    status: int
    run: int
    worker: str
    epoch: int
    lease: int
    parent: MissionId
    parent_number: int
    cancel_asked: bool
    reason: Text
    codes: Annotated[tuple[int, ...], Bounds(length_max=CODES_MAX)]
    history: Annotated[tuple[Recorded, ...], Bounds(length_max=_HISTORY_MAX)]
    activities: tuple[ActivityRow, ...]
    children: tuple[tuple[int, MissionId], ...]

    @property
    def is_large(self) -> bool:
        """Whether a snapshot encodes this mission in several steps."""
        return len(self.history) > _LARGE_HISTORY


@value
class MissionsImage:
    """
    State image of all missions; equal tables have equal images.

    :param begun: total number of missions ever started.
    :param ended: total number of missions ever finished.
    :param missions: the missions, sorted by ID.
    :param timers: sorted (mission, kind, number, duration, deadline) rows.
    """

    begun: int
    ended: int
    missions: Annotated[tuple[MissionImage, ...], Bounds(length_max=MISSIONS_MAX)]
    timers: Annotated[
        tuple[tuple[MissionId, int, int, int, Annotated[int, SIGNED]], ...],
        Bounds(length_max=1 << 20),
    ]


class MissionRow:
    """
    State of one mission.

    :ivar begun: position in the start order of all missions.
    :ivar ended: position in the finish order, from 1; 0 if unfinished.
    :ivar worker: robot that runs the code; '' if there is none yet.
    :ivar epoch: fencing number, incremented with each new worker.
    :ivar lease: the worker's lease; 0 if it has ended.
    :ivar commands: number of numbered commands in the history.
    :ivar reason: reason for the status NONDETERMINISTIC.
    :ivar codes: fingerprints of the code versions that halted the mission.
    :ivar history: events of this run; each run has a new list.
    :ivar size: accounted size of the history in bytes.
    :ivar advised_size: `size` at the advice to continue; 0 if this run has had none.
    :ivar activities: unfinished activities, by number.
    :ivar children: IDs of unfinished children, by number.
    """

    __slots__ = (
        'activities',
        'advised_size',
        'begun',
        'cancel_asked',
        'children',
        'codes',
        'commands',
        'ended',
        'epoch',
        'history',
        'lease',
        'mission',
        'name',
        'parent',
        'parent_number',
        'reason',
        'run',
        'size',
        'status',
        'worker',
    )

    def __init__(self, mission: str, name: str, begun: int) -> None:
        self.mission = mission
        self.name = name
        self.begun = begun
        self.ended = 0
        self.status = MissionStatus.RUNNING
        self.run = 1
        self.worker = ''
        self.epoch = 0
        self.lease = 0
        self.commands = 0
        self.parent = ''
        self.parent_number = 0
        self.cancel_asked = False
        self.reason = ''
        self.codes: tuple[int, ...] = ()
        self.history: list[Recorded] = []
        self.size = 0
        self.advised_size = 0
        self.activities: dict[int, Activity] = {}
        self.children: dict[int, str] = {}

    def image(self) -> MissionImage:
        """Return the mission's state image."""
        return MissionImage(
            self.mission,
            self.name,
            self.begun,
            self.ended,
            int(self.status),
            self.run,
            self.worker,
            self.epoch,
            self.lease,
            self.parent,
            self.parent_number,
            self.cancel_asked,
            self.reason,
            self.codes,
            tuple(self.history),
            tuple([_row(number, each) for number, each in sorted(self.activities.items())]),
            tuple(sorted(self.children.items())),
        )

    @classmethod
    def restored(cls, image: MissionImage) -> MissionRow:
        """
        Restore a mission from an image.

        :raises ImageError: the image is inconsistent.
        """
        self = cls(image.mission, image.name, image.begun)
        what = f"mission '{image.mission}'"
        try:
            self.status = MissionStatus(image.status)
        except ValueError as error:
            raise ImageError(f'{what}: {error}') from error
        if self.status.closed != bool(image.ended):
            raise ImageError(f'{what} is {self.status.name}, but has end number {image.ended}')
        self.ended = image.ended
        self.run = image.run
        self.worker = image.worker
        self.epoch = image.epoch
        self.lease = image.lease
        self.parent = image.parent
        self.parent_number = image.parent_number
        self.cancel_asked = image.cancel_asked
        self.reason = image.reason
        self.codes = image.codes
        self.history = list(image.history)
        if not self.history or not isinstance(self.history[0].event, MissionStarted):
            raise ImageError(f'{what} has a history without a beginning')
        scheduled: dict[int, ActivityScheduled] = {}
        for recorded in self.history:
            event = recorded.event
            self.size += event_bytes(event)
            if isinstance(event, ContinueAdvised):
                self.advised_size = self.size
            if type(event) in COMMAND_TYPES and not isinstance(event, VersionMarked):
                self.commands += 1
                if event.number != self.commands:  # type: ignore[union-attr]
                    raise ImageError(f'{what}: command {self.commands} has another number')
                if isinstance(event, ActivityScheduled):
                    scheduled[event.number] = event
        before = 0
        for number, attempt, state, robot, lease, cancel_asked, repeated, beat in image.activities:
            if number not in scheduled or number <= before or self.status.closed:
                raise ImageError(f'{what} has no open activity {number}')
            before = number
            activity = Activity(scheduled[number])
            self.activities[number] = activity
            if state not in _STATES:
                raise ImageError(f'{what}: activity {number} is in state {state}')
            activity.attempt = attempt
            activity.state = ActivityState(state)
            activity.robot = robot
            activity.lease = lease
            activity.cancel_asked = cancel_asked
            activity.repeated = repeated
            activity.beat = beat
        self.children = dict(image.children)
        return self


def _row(number: int, activity: Activity) -> ActivityRow:
    return (
        number,
        activity.attempt,
        int(activity.state),
        activity.robot,
        activity.lease,
        activity.cancel_asked,
        activity.repeated,
        activity.beat,
    )
