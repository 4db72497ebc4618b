"""Declaration of a node parameter, used for rclpy, swarm.yaml, the default YAML and docs."""

from __future__ import annotations

import math
from typing import Union

from swarm_consensus.core.base.values import value

# The supported ROS parameter types. A list parameter holds strings or floats.
Value = Union[bool, int, float, str, 'list[str]', 'list[float]']


@value
class Parameter:
    """
    One parameter of a node.

    :param name: ROS parameter name; a dot separates groups.
    :param default: value used if swarm.yaml does not set it; also determines the type (an empty
        list needs `element`).
    :param description: one sentence for users, without the unit.
    :param unit: SI unit or counted item ('s', 'ticks', 'bytes', ''), shown next to the value.
    :param minimum: smallest value allowed, for int and float (each element of a list).
    :param maximum: largest value allowed, for int and float (each element of a list).
    :param choices: the only values allowed, for str (each element of a list).
    :param element: type of a list's elements; needed only if the default is empty.
    :param tunable: whether `ros2 param set` may change it while the node is active.
    :param required: whether swarm.yaml must set it, because there is no sensible default.
    :param alike: whether all robots must have the same value, so swarm.yaml sets it once.
    :param file: whether the value names a file that must exist. In swarm.yaml, paths are relative
        to that file's directory, and `package://name/...` to a package's share directory.
    """

    name: str
    default: Value
    description: str
    unit: str = ''
    minimum: float = -math.inf
    maximum: float = math.inf
    choices: tuple[str, ...] = ()
    element: type = str
    tunable: bool = False
    required: bool = False
    alike: bool = False
    file: bool = False
