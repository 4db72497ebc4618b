"""Result types for missions, and their conversion from messages."""

from __future__ import annotations

import json

from swarm_consensus.action import RunMission
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Answer, Outcome, content
from swarm_consensus.core.loop.values.client_errors import NoAnswerError
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.features.fleet.missions.messages import (
    MissionQueryResponse,
    MissionResponse,
    MissionsResponse,
    MissionView,
)
from swarm_consensus.features.fleet.missions.protocol.events import MissionStatus
from swarm_consensus.features.fleet.missions.protocol.operations import MissionResultStatus
from swarm_consensus.msg import MissionState
from swarm_consensus.srv import ChangeMission, ListMissions, QueryMission

# Maximum history length in a mission's first report; distinguishes a reused name from a stale
# report.
BEGIN_EVENTS_MAX = 3


@value
class MissionChange(Outcome):
    """
    The result of a change to a mission.

    :param status: DECIDED if the change was applied; otherwise REFUSED, NO_QUORUM or UNKNOWN.
    :param index: log index of the entry that holds the change.
    :param result: the log's result, such as EXISTS; None if the log was not reached or did not
        respond.
    """

    _asked = 'the mission'

    status: Status
    reason: str
    index: int = 0
    result: MissionResultStatus | None = None


@value
class MissionEntry:
    """A readable history event; `number` starts at 1, and `time` is committed time in s."""

    number: int
    time: float
    kind: str
    text: str


@value
class MissionReport:
    """
    The state of a mission on the queried robot; the fields match msg/MissionState.msg.

    :param result: return value of the mission's code, if it has completed.
    """

    mission: str
    name: str
    status: MissionStatus
    run: int
    worker: str
    parent: str
    cancel_requested: bool
    result: object
    error: str
    reason: str
    under_way: tuple[str, ...]
    history_length: int


@content('missions', 'history')
@value
class MissionList(Answer):
    """
    Missions sorted by name, and the history of the requested mission.

    :param status: DECIDED if the robot has answered.
    :param more: whether more missions or events follow.
    """

    _asked = 'the mission'

    status: Status
    reason: str
    missions: tuple[MissionReport, ...] = ()
    history: tuple[MissionEntry, ...] = ()
    more: bool = False


@content('answer')
@value
class MissionAnswer:
    """
    The answer of a mission's code to a query.

    :param reason: why there is no answer; '' on success.
    """

    answer: object
    reason: str

    def __bool__(self) -> bool:
        return not self.reason

    def _require_content(self) -> None:
        if not self:
            raise NoAnswerError('the mission', Status.UNKNOWN, self.reason)


@value
class MissionRun(Answer):
    """
    The result of waiting for a mission.

    :param status: DECIDED if the mission has ended, with any outcome; REFUSED or NO_QUORUM if it
        has not started; UNKNOWN if it may still be running.
    :param begun: whether the mission was started, by this call or earlier.
    :param mission: final state of the mission; None if unknown.
    :param result: DONE if this call started the mission, EXISTS if the name was already in use, or
        another result from the log, such as FULL. None if the log was not reached or did not
        respond.
    """

    _asked = 'the mission'

    status: Status
    reason: str
    begun: bool = False
    mission: MissionReport | None = None
    result: MissionResultStatus | None = None

    def __bool__(self) -> bool:
        return self.completed

    @property
    def completed(self) -> bool:
        """Whether the mission succeeded; `mission.result` is then its return value."""
        return self.mission is not None and self.mission.status is MissionStatus.COMPLETED


def change_from(response: ChangeMission.Response) -> MissionChange:
    """Convert a `ChangeMission` response to a `MissionChange`."""
    result = MissionResultStatus(response.result) if response.result else None
    return MissionChange(Status(response.status), response.reason, response.index, result)


def change_of(response: MissionResponse) -> MissionChange:
    """Convert a response of the local channel to a `MissionChange`."""
    result = response.result
    if result is None:
        return MissionChange(response.status, response.reason, 0, None)
    return MissionChange(response.status, response.reason, result.index, result.status)


def follows(new: MissionReport, old: MissionReport) -> bool:
    """Return whether a report is newer, for the same mission or a later one with that name."""
    if old.status.closed and not new.status.closed:
        return new.run == 1 and new.history_length <= BEGIN_EVENTS_MAX
    if (new.run, new.history_length) == (old.run, old.history_length):
        return new != old
    return (new.run, new.history_length) > (old.run, old.history_length)


def run_from(result: RunMission.Result) -> MissionRun:
    """Convert a `RunMission` result to a `MissionRun`."""
    status = Status(result.status)
    ended = report_from(result.state) if status is Status.DECIDED else None
    # The error is empty if the log has given no result.
    refused = None if result.begun else MissionResultStatus.__members__.get(result.state.error)
    return MissionRun(status, result.state.reason, result.begun, ended, refused)


def list_from(response: ListMissions.Response) -> MissionList:
    """Return a page of missions."""
    return from_message(MissionList, response, missions=tuple(map(report_from, response.missions)))


def list_of(mission: str, first: int, response: MissionsResponse) -> MissionList:
    """Return a page from the local channel; `first` is the number of its first event."""
    # Imported on first use, so that clients start faster.
    from swarm_consensus.features.fleet.missions.engine.texts import history_entries

    return MissionList(
        *response.status_for(mission),
        tuple(map(_report_of, response.missions)),
        tuple([MissionEntry(**each) for each in history_entries(response.history, first)]),
        response.more,
    )


def _report_of(view: MissionView) -> MissionReport:
    result = json.loads(view.result) if view.status is MissionStatus.COMPLETED else None
    return from_message(MissionReport, view, result=result, **view.state_fields())


def answer_from(response: QueryMission.Response | MissionQueryResponse) -> MissionAnswer:
    """Return the answer in the response to a query."""
    return MissionAnswer(None if response.reason else json.loads(response.answer), response.reason)


def report_from(state: MissionState) -> MissionReport:
    """Convert a `MissionState` message to a `MissionReport`."""
    result = json.loads(state.result) if state.status == MissionStatus.COMPLETED else None
    return from_message(MissionReport, state, result=result)
