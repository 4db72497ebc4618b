"""Runtime inputs and outputs of missions."""

from __future__ import annotations

import json
from typing import Annotated

from swarm_consensus.core.base.bounds import Kinds, Uint32
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.fleet.missions.protocol.events import MissionStatus, Recorded
from swarm_consensus.features.fleet.missions.protocol.operations import (
    BeginMission,
    CancelMission,
    EndKind,
    ForgetMission,
    MissionResult,
    Signal,
)

UserOperation = BeginMission | Signal | CancelMission | ForgetMission
_OPERATIONS = Kinds(((1, BeginMission), (2, Signal), (3, CancelMission), (4, ForgetMission)))


def check_json(text: str, what: str) -> None:
    """Raise ValueError if a text is not valid JSON."""
    try:
        json.loads(text)
    except (ValueError, RecursionError) as error:
        raise ValueError(f'{what} is no JSON: {error}') from None


@value
class MissionRequest(FeatureInput):
    """Local request to start, signal, cancel or forget a mission."""

    key: int
    operation: Annotated[UserOperation, _OPERATIONS]
    request_id: str
    timeout_ns: int

    def validate(self) -> None:
        """Raise ValueError if a payload is not JSON, or if the request chooses a worker."""
        operation = self.operation
        if isinstance(operation, BeginMission):
            if operation.robot or operation.lease:
                raise ValueError('the robot chooses the first worker of a mission')
            check_json(operation.input.decode(), 'the input')
        elif isinstance(operation, Signal):
            check_json(operation.payload.decode(), 'the payload')


@value
class MissionsRequest(FeatureInput):
    """
    Request for the current local state of missions.

    :param mission: mission name; '' selects all missions that start with `prefix`.
    :param history_from: for one mission, the zero-based index of the first history event; for
        several, the index of the first mission.
    """

    key: int
    mission: str
    prefix: str
    history_from: Uint32
    count_max: Uint32


@value
class MissionQueryRequest(FeatureInput):
    """Local request to query a mission's code."""

    key: int
    mission: str
    name: str
    argument: bytes

    def validate(self) -> None:
        """Raise ValueError if the argument is not JSON."""
        check_json(self.argument.decode(), 'the argument')


@value
class MissionWatchRequest(FeatureInput):
    """
    Local request to watch a mission until it ends.

    :param mission: mission name; '' watches all future changes of all missions.
    """

    key: int
    mission: str


@value
class MissionWatchCancelled(FeatureInput):
    """Cancellation of a mission watch."""

    key: int


@value
class ActivityKey:
    """
    Identifier of an attempt running on this robot.

    :param lease: lease of this boot under which the attempt was started.
    """

    mission: str
    run: int
    activity: int
    attempt: int
    lease: int


@value
class ActivityEnded(FeatureInput):
    """Report that a local attempt has ended."""

    attempt: ActivityKey
    end: EndKind
    result: bytes = b''
    kind: str = ''
    message: str = ''


@value
class ActivityHeartbeat(FeatureInput):
    """Heartbeat of a local attempt."""

    attempt: ActivityKey
    details: bytes


@value
class OrphanGoals(FeatureInput):
    """Number of action goals that may still be running although their steps have ended."""

    count: int


MissionInput = (
    MissionRequest | MissionsRequest | MissionQueryRequest | ActivityEnded | ActivityHeartbeat
)


@value
class MissionResponse(FeatureOutput):
    """
    Response to a MissionRequest.

    :param result: result of the operation, if it was committed.
    """

    key: int
    status: Status
    reason: str
    result: MissionResult | None = None


@value
class MissionView:
    """
    State of a mission as seen by this robot.

    :param reason: why the mission is NONDETERMINISTIC, failed or was cancelled.
    :param kind: error type, if the mission failed.
    :param result: result, if the mission completed.
    :param under_way: name, attempt and robot of each activity in progress.
    :param length: number of events in the history.
    """

    mission: str
    name: str
    status: MissionStatus
    run: int
    worker: str
    epoch: int
    parent: str
    cancel_asked: bool
    reason: str
    kind: str
    result: bytes
    under_way: tuple[tuple[str, int, str], ...]
    length: int

    def state_fields(self) -> dict[str, object]:
        """Return the fields of msg/MissionState.msg that need renaming or conversion."""
        under_way = [
            f'{name}, attempt {attempt}{f" on {robot}" if robot else ""}'
            for name, attempt, robot in self.under_way
        ]
        return {
            'cancel_requested': self.cancel_asked,
            'error': self.kind,
            'under_way': tuple(under_way),
            'history_length': self.length,
        }


@value
class MissionsResponse(FeatureOutput):
    """
    Response to a MissionsRequest.

    :param history: history events, if a single mission was requested.
    :param more: whether more missions or events follow.
    :param reason: why this robot cannot list missions; '' if it can.
    """

    key: int
    index: int
    missions: tuple[MissionView, ...]
    history: tuple[Recorded, ...] = ()
    more: bool = False
    reason: str = ''

    def status_for(self, mission: str) -> tuple[Status, str]:
        """Return the status and reason of a request for `mission`; '' means all missions."""
        reason = self.reason
        if not reason and mission and not self.missions:
            reason = f"this robot knows no mission '{mission}'"
        return Status.REFUSED if reason else Status.DECIDED, reason


@value
class MissionQueryResponse(FeatureOutput):
    """
    Response to a MissionQueryRequest, with the answer of the mission's code.

    :param reason: why the query failed; '' on success.
    """

    key: int
    answer: bytes
    reason: str


@value
class MissionNotification(FeatureOutput):
    """
    Mission state sent to a watcher; `view` is None if the mission does not exist.

    No notification follows once the mission has ended.
    """

    key: int
    view: MissionView | None


@value
class ActivityJob(FeatureOutput):
    """
    Request to run an attempt of an activity on this robot now.

    :param token: idempotency key, equal for all attempts.
    :param repeated: whether the outcome of an earlier attempt is unknown.
    :param beat: details from the last heartbeat of an earlier attempt; b'' if there are none.
    """

    attempt: ActivityKey
    name: str
    input: bytes
    token: str
    repeated: bool
    beat: bytes


@value
class ActivityStop(FeatureOutput):
    """Request to stop a local attempt; its outcome must still be reported."""

    attempt: ActivityKey
    reason: str


@value
class StoppedNotification(FeatureOutput):
    """Notifies activities of the stops active on this robot; '' once there are none."""

    stopped: str
