"""The reason for which a robot takes no tasks."""

from __future__ import annotations

from swarm_consensus.core.base.values import value

# An input of the robot's Nav2 gets no data.
BLIND = 'nav2_blind'
# The sensors or the localization are silent at a dock. The robot may undock, but not drive.
SENSORS_OFF = 'sensors_off'


@value
class TaskRefusal:
    """Why a robot takes no tasks: a short code for programs, and a sentence."""

    code: str
    text: str
