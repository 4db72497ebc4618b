"""Converts between the values of messages.py and the topics of a driver."""

from __future__ import annotations

import math

from rclpy.qos import QoSProfile

from swarm_consensus import msg
from swarm_consensus.core.base.units import to_metres
from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.fleet.routes.messages import (
    HeldPath,
    ObstacleQuery,
    ObstacleReport,
    RouteGoal,
    RoutePose,
)
from swarm_consensus.features.fleet.routes.protocol.operations import COORDINATE_MAX_MM
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase

QOS = QoSProfile(depth=10)
# The largest coordinate that the table accepts.
_FAR_M = to_metres(COORDINATE_MAX_MM)


def pose_message(pose: RoutePose) -> msg.RoutePose:
    """Return the message of a pose."""
    x, y = map(float, pose.point)
    return msg.RoutePose(
        x=x, y=y, yaw=pose.yaw, blocked=pose.blocked, uncertainty=pose.uncertainty, age=pose.age
    )


def pose_of(message: msg.RoutePose) -> RoutePose:
    """Return the pose of a message, or raise ValueError."""
    # NaN fails each of these comparisons. The uncertainty may be infinite.
    bounded = all(abs(each) <= _FAR_M for each in (message.x, message.y, message.yaw, message.age))
    if not (bounded and message.uncertainty >= 0 and message.age >= 0):
        raise ValueError(
            f'invalid pose ({message.x}, {message.y}, {message.yaw}), '
            f'uncertainty ({message.uncertainty}) or age ({message.age})'
        )
    return RoutePose(
        point=(message.x, message.y),
        blocked=message.blocked,
        yaw=message.yaw,
        uncertainty=message.uncertainty,
        age=message.age,
    )


def goal_message(goal: RouteGoal) -> msg.RouteGoal:
    """Return the message of a goal."""
    x, y = map(float, goal.point or (0, 0))
    return msg.RouteGoal(
        number=goal.number,
        park=goal.point is None,
        x=x,
        y=y,
        work=float(goal.work_s),
        speed=float(goal.speed),
    )


def goal_of(message: msg.RouteGoal) -> RouteGoal:
    """Return the goal of a message, or raise ValueError. An invalid point becomes unreachable."""
    x, y = (each if abs(each) <= _FAR_M else _FAR_M for each in (message.x, message.y))
    point = None if message.park else (x, y)
    return RouteGoal(message.number, point, work_s=message.work, speed=message.speed)


def obstacle_message(obstacle: ObstacleQuery | ObstacleReport) -> msg.FloorObstacle:
    """Return the message of a query or a report."""
    message = msg.FloorObstacle(name=obstacle.name, corners=list(map(float, obstacle.corners)))
    if isinstance(obstacle, ObstacleReport):
        message.present = obstacle.present
    return message


def report_of(message: msg.FloorObstacle) -> ObstacleReport:
    """Return the report of a message, or raise ValueError."""
    query = query_of(message)
    return ObstacleReport(query.name, query.corners, message.present)


def query_of(message: msg.FloorObstacle) -> ObstacleQuery:
    """Return the query of a message, or raise ValueError."""
    a_x, a_y, b_x, b_y = map(float, message.corners)
    corners = a_x, a_y, b_x, b_y
    if not all(abs(each) <= _FAR_M for each in corners):
        raise ValueError(f'invalid corners {corners}')
    return ObstacleQuery(message.name, corners)


def path_message(held: HeldPath) -> msg.HeldPath:
    """Return the message of a held path, without a stamp."""
    message = msg.HeldPath()
    return to_message(
        message,
        held,
        stamp=message.stamp,
        phase=msg.HeldPath.INACTIVE if held.phase is None else held.phase,
        x=[float(x) for x, _ in held.floor],
        y=[float(y) for _, y in held.floor],
        drive=bool(held.points),
    )


def path_of(message: msg.HeldPath) -> HeldPath:
    """Return the held path of a message, or raise ValueError."""
    floor = tuple(zip(message.x, message.y, strict=True))
    numbers = *message.x, *message.y, message.leeway, message.remaining, message.age
    if not all(map(math.isfinite, numbers)):
        raise ValueError('the held path has a number that is not finite')
    return HeldPath(
        goal=message.goal,
        points=floor if message.drive else (),
        phase=None if message.phase == message.INACTIVE else RoutePhase(message.phase),
        waits_for=tuple(message.waits_for),
        reason=message.reason,
        floor=floor,
        leeway=message.leeway,
        remaining=message.remaining,
        age=message.age,
        stopped=message.stopped,
        waits_at=message.waits_at,
    )
