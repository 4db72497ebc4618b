"""The fleet as operators see it; the fields are those of the messages with these names."""

from __future__ import annotations

from enum import StrEnum

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import LocalAnswer, content


class ActivityCode(StrEnum):
    """Values of `RobotSummary.activity`; docs/controls.md describes them."""

    FREE = 'free'
    WORKING = 'working'
    LOADED = 'loaded'
    AWAITS_CONFIRMATION = 'awaits_confirmation'
    NEEDS_PERSON = 'needs_person'
    MISSION = 'mission'
    WAITS_FOR_ROBOT = 'waits_for_robot'
    BLOCKED = 'blocked'
    WAITS_FOR_CHARGER = 'waits_for_charger'
    CHARGING = 'charging'
    PARKING = 'parking'
    PARKED = 'parked'
    OUT_OF_SERVICE = 'out_of_service'
    STOPPED = 'stopped'
    UNAVAILABLE = 'unavailable'
    NO_WORKER = 'no_worker'
    UNKNOWN = 'unknown'


@value
class RobotSummary:
    """What one robot does; see msg/RobotSummary.msg."""

    robot: str
    activity: str
    text: str
    reason: str = ''
    task: str = ''
    order: str = ''
    progress: str = ''
    may_be_off: bool = False


@value
class TaskOutlook:
    """When a task is expected to be done, and whether it waits for a person."""

    task: str
    done_in: float
    confirm: str = ''
    unresolved: bool = False


@value
class AwaitedSignals:
    """The signals for which a mission waits, and those for which it has a handler."""

    mission: str
    awaited: tuple[str, ...]
    handled: tuple[str, ...]


@content('parked', 'robots', 'tasks', 'missions', 'mission_names', 'parking_locations')
@value
class FleetListing(LocalAnswer):
    """The fleet according to one robot; see srv/ListFleet.srv."""

    status: Status
    reason: str
    parked: bool = False
    parked_why: str = ''
    robots: tuple[RobotSummary, ...] = ()
    tasks: tuple[TaskOutlook, ...] = ()
    missions: tuple[AwaitedSignals, ...] = ()
    mission_names: tuple[str, ...] = ()
    parking_locations: tuple[str, ...] = ()
    locations_digest: int = 0
