"""Converts between the values of messages.py and the topics of a driver."""

from __future__ import annotations

import math

from rclpy.qos import QoSProfile

from swarm_consensus import msg
from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.routes.messages import HeldPath, RouteGoal, RoutePose
from swarm_consensus.features.routes.protocol.operations import COORDINATE_MAX
from swarm_consensus.features.routes.protocol.phase import RoutePhase

QOS = QoSProfile(depth=10)
_FAR_M = COORDINATE_MAX / 1000


def pose_message(pose: RoutePose) -> msg.RoutePose:
    """Return the message of a pose."""
    (x, y), rest = map(float, pose.point), {'uncertainty': pose.uncertainty, 'age': pose.age}
    return msg.RoutePose(x=x, y=y, yaw=pose.yaw, blocked=pose.blocked, **rest)


def pose_of(message: msg.RoutePose) -> RoutePose:
    """Return the pose of a message, or raise ValueError."""
    x, y, yaw, spread, age = message.x, message.y, message.yaw, message.uncertainty, message.age
    if not (all(abs(each) <= _FAR_M for each in (x, y, yaw, age)) and spread >= 0 <= age):
        raise ValueError(f'invalid pose ({x}, {y}, {yaw}), uncertainty ({spread}) or age ({age})')
    return RoutePose((x, y), message.blocked, yaw, spread, age)


def goal_message(goal: RouteGoal) -> msg.RouteGoal:
    """Return the message of a goal."""
    x, y = map(float, goal.point or (0, 0))
    rest = {'work': float(goal.work_s), 'speed': float(goal.speed)}
    return msg.RouteGoal(number=goal.number, park=goal.point is None, x=x, y=y, **rest)


def goal_of(message: msg.RouteGoal) -> RouteGoal:
    """Return the goal of a message, or raise ValueError. An invalid point becomes unreachable."""
    x, y = (each if abs(each) <= _FAR_M else _FAR_M for each in (message.x, message.y))
    return RouteGoal(message.number, None if message.park else (x, y), message.work, message.speed)


def path_message(held: HeldPath) -> msg.HeldPath:
    """Return the message of a held path, without a stamp."""
    message, phase = msg.HeldPath(), msg.HeldPath.INACTIVE if held.phase is None else held.phase
    x, y = ([float(point[axis]) for point in held.floor] for axis in (0, 1))
    return to_message(
        message, held, stamp=message.stamp, phase=phase, x=x, y=y, drive=bool(held.points)
    )


def path_of(message: msg.HeldPath) -> HeldPath:
    """Return the held path of a message, or raise ValueError."""
    floor = tuple(zip(message.x, message.y, strict=True))
    rest = message.leeway, message.remaining, message.age
    if not all(map(math.isfinite, (*message.x, *message.y, *rest))):
        raise ValueError('the held path has a number that is not finite')
    phase = None if message.phase == message.INACTIVE else RoutePhase(message.phase)
    head = message.goal, floor * message.drive, phase, tuple(message.waits_for), message.reason
    return HeldPath(*head, floor, *rest, message.stopped, message.waits_at)
