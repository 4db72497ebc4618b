"""Runtime inputs and outputs of the record of work, and its values on the local channel."""

from __future__ import annotations

from swarm_consensus.core.base.requester import checked_requester
from swarm_consensus.core.base.values import value
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput


@value
class RecordRequest(FeatureInput):
    """Request to start recording; it must precede the first log entry of a boot."""


@value
class NameRequest:
    """A call of `name_requester` on the local channel; the node answers it."""

    key: int
    request_id: str
    name: str

    def validate(self) -> None:
        """Raise ValueError if the name is invalid."""
        checked_requester(self.name)


@value
class NameResponse:
    """Response to every valid NameRequest."""

    key: int


@value
class RequesterUpdate(FeatureInput):
    """
    A caller has given its name for a change.

    :param station: the station that has sent the name; '' for the robot's own graph.
    """

    request_id: str
    name: str
    station: str = ''


@value
class StationCallUpdate(FeatureInput):
    """The gateway is about to pass on a station's change, or has received the response."""

    request_id: str
    station: str
    is_stop: bool
    is_open: bool


@value
class FindingsUpdate(FeatureInput):
    """
    All findings of this robot; sent at boot, and when they or its quorum change.

    :param wall_ms: the present time, since 1970.
    """

    findings: tuple[Finding, ...]
    has_quorum: bool
    wall_ms: int


@value
class FlushRequest(FeatureInput):
    """Request to propose the waiting notes of requesters now, before a shutdown."""

    key: int


@value
class FlushResponse(FeatureOutput):
    """Response to a FlushRequest, once no note is left or there is no quorum."""

    key: int


NotesInput = RequesterUpdate | StationCallUpdate | FindingsUpdate | FlushRequest
