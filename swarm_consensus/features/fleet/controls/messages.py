"""Values that the node and the runtime exchange about the controls."""

from __future__ import annotations

from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.fleet.controls.listing import FleetListing
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.tasks.protocol.control_values import OperatorOperation


@value
class ControlRequest(FeatureInput):
    """
    Request for an operator's change; answered by a TaskResponse.

    :param is_new: whether a location is added, so that its name must be unused.
    :param force: whether a location is changed although work uses it.
    """

    key: int
    operation: OperatorOperation
    request_id: str
    timeout_ns: int
    is_new: bool = False
    force: bool = False


@value
class FleetListRequest(FeatureInput):
    """Request for the listing."""

    key: int


@value
class FleetListResponse(FeatureOutput):
    """The listing, and this robot's pose if right of way knows it."""

    key: int
    listing: FleetListing
    pose: Pose | None = None


@value
class ParkAlarm(FeatureInput):
    """Input: `true` was received on the topic `park_all`."""


@value
class ParkAlarmEnded(FeatureInput):
    """Input: `false` was received on the topic `park_all`."""


@value
class ConfirmButton(FeatureInput):
    """A message on the topic `confirm_button`."""

    pressed: bool


@value
class TopicChange(FeatureOutput):
    """A change that `park_all` or `confirm_button` has made, for the audit stream."""

    topic: str
    task: str = ''


@value
class LocationsChanged(FeatureOutput):
    """The present locations."""

    locations: tuple[Location, ...]


@value
class OwnActivity(FeatureOutput):
    """This robot's `ActivityCode`, and the robots that may be switched off; sent on a change."""

    activity: str
    may_be_off: tuple[str, ...]


ControlInput = ControlRequest | FleetListRequest | ParkAlarm | ParkAlarmEnded | ConfirmButton
