"""What the swarm answers about missions, and how it is made of messages."""

from __future__ import annotations

import json

from swarm_consensus.action import RunMission
from swarm_consensus.client.answers import Answer, Outcome
from swarm_consensus.decision.types import Status
from swarm_consensus.msg import MissionState
from swarm_consensus.nodes.same_fields import from_message
from swarm_consensus.protocols.missions.events import MissionStatus
from swarm_consensus.protocols.missions.operations import MissionResultStatus
from swarm_consensus.protocols.values import value
from swarm_consensus.srv import ChangeMission, ListMissions

# A mission has no longer history when it is first told: how others of its name ended is past.
BEGIN_EVENTS_MAX = 3


@value
class MissionChange(Outcome):
    """
    The result of a change of a mission.

    :param status: DECIDED if it was done; otherwise REFUSED, NO_QUORUM or UNKNOWN.
    :param index: log index of the entry that holds it.
    :param result: what the log answered, such as EXISTS; None: it was not asked, or no answer came.
    """

    _asked = 'the mission'

    status: Status
    reason: str
    index: int = 0
    result: MissionResultStatus | None = None


@value
class MissionEntry:
    """An event in a history, for people; `number` counts from 1, `time` is committed time in s."""

    number: int
    time: float
    kind: str
    text: str


@value
class MissionReport:
    """
    The state of a mission at the robot that was asked; the fields are those of
    msg/MissionState.msg.

    :param result: what its code returned, if it has completed.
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


@value
class MissionList(Answer):
    """
    Missions in order of their names, and the history of the one that was asked for.

    :param status: DECIDED if the robot has answered.
    :param more: there are more missions, or events.
    """

    _asked = 'the mission'

    status: Status
    reason: str
    missions: tuple[MissionReport, ...] = ()
    history: tuple[MissionEntry, ...] = ()
    more: bool = False


@value
class MissionAnswer:
    """
    The answer of the code of a mission.

    :param reason: why there is no answer; '': there is one.
    """

    answer: object
    reason: str


@value
class MissionRun(Answer):
    """
    The result of a mission that somebody waited for.

    :param status: DECIDED if the mission has ended, in whichever way; REFUSED or NO_QUORUM if it
        has not begun; UNKNOWN if it may still go on.
    :param begun: the mission has begun, by this call or before.
    :param mission: how it ended; None: not known.
    :param result: DONE if this call has begun the mission, EXISTS if there was one of this name.
        Otherwise what the log answered, such as FULL; None: it was not asked, or no answer came.
    """

    _asked = 'the mission'

    status: Status
    reason: str
    begun: bool = False
    mission: MissionReport | None = None
    result: MissionResultStatus | None = None

    @property
    def completed(self) -> bool:
        """Whether it has ended well; `mission.result` is what its code returned."""
        return self.mission is not None and self.mission.status is MissionStatus.COMPLETED


def change_from(response: ChangeMission.Response) -> MissionChange:
    """Return what became of a change."""
    result = MissionResultStatus(response.result) if response.result else None
    return MissionChange(Status(response.status), response.reason, response.index, result)


def follows(new: MissionReport, old: MissionReport) -> bool:
    """Return whether a report comes after another one, of the same mission or the next so named."""
    if old.status.closed and not new.status.closed:
        return new.run == 1 and new.history_length <= BEGIN_EVENTS_MAX
    if (new.run, new.history_length) == (old.run, old.history_length):
        return new != old
    return (new.run, new.history_length) > (old.run, old.history_length)


def run_from(result: RunMission.Result) -> MissionRun:
    """Return how a mission that was run has ended."""
    status = Status(result.status)
    ended = report_from(result.state) if status is Status.DECIDED else None
    # Robots of an earlier release say nothing of it, and newer ones may say what is not known here.
    refused = None if result.begun else MissionResultStatus.__members__.get(result.state.error)
    return MissionRun(status, result.state.reason, result.begun, ended, refused)


def list_from(response: ListMissions.Response) -> MissionList:
    """Return a page of missions."""
    return from_message(MissionList, response, missions=tuple(map(report_from, response.missions)))


def report_from(state: MissionState) -> MissionReport:
    """Return how a mission stands."""
    result = json.loads(state.result) if state.status == MissionStatus.COMPLETED else None
    return from_message(MissionReport, state, result=result)
