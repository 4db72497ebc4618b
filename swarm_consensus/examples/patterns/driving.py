"""Driving helper for the example missions, whose activity `drive` is a NavigateToPose action."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from swarm_consensus.missions import Delivery

# It is safe to resend a goal to a robot that is already on its way.
STEP: dict[str, Any] = {'delivery': Delivery.IDEMPOTENT}


async def drive(robot: Any, place: Sequence[float]) -> None:
    """Drive a robot from `mission.robot` to x and y, in metres on the map."""
    x, y = map(float, place)
    pose = {'position': {'x': x, 'y': y}, 'orientation': {'w': 1.0}}
    goal = {'pose': {'header': {'frame_id': 'map'}, 'pose': pose}}
    await robot.activity('drive', goal, **STEP)
