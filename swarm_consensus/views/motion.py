"""Which robots are not known to be at rest during a stop, from what each of them publishes."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.features.stop.protocol.messages import Motion
from swarm_consensus.views.values import DutyRow, RobotRow, SwarmView


@value
class MovingRobot:
    """A robot that may be moving; `state` is in capitals, as `swarm stop` prints it."""

    robot: str
    state: str
    why: str = ''


def not_at_rest(view: SwarmView) -> list[MovingRobot]:
    """Return the robots that may be moving although a stop is in force."""
    if not view.stops:
        return []
    found = (_moving(row, view.duties.get(row.robot, DutyRow())) for row in view.robots)
    return [each for each in found if each is not None]


def _moving(row: RobotRow, duty: DutyRow) -> MovingRobot | None:
    # The last report of a silent robot says nothing about the present.
    if not row.heard or duty.motion is None:
        return MovingRobot(row.robot, 'NOT HEARD')
    match duty.motion:
        case Motion.AT_REST:
            return None
        case Motion.STOPPING:
            return MovingRobot(row.robot, 'STOPPING')
        case Motion.RELEASED:
            return MovingRobot(row.robot, 'NOT STOPPED', 'the stop has not reached it')
    if duty.has_gate:
        why = 'its velocity_gate lacks usable odometry, or is bypassed'
    else:
        why = 'it runs no velocity_gate'
    return MovingRobot(row.robot, 'UNKNOWN', why)
