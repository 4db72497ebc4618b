"""The records about loads on a robot's own disk; load_memory.py uses them."""

from __future__ import annotations

from swarm_consensus.core.base.values import value


@value
class KeptLoad:
    """
    A load that the robot has, or may have. It is stored before the pickup begins.

    :param generation: the `swarm` in the frames of the generation whose log has the pickup.
    :param index: a log index at which that log has the load on the robot.
    """

    task: str
    generation: int
    index: int


@value
class LoadUnchecked:
    """The disk is new, and the robot has not yet dealt with a load of its predecessor."""
