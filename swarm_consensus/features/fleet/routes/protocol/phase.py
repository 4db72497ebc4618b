"""The phases of a robot; msg/HeldPath.msg has the same numbers."""

from enum import IntEnum


class RoutePhase(IntEnum):
    """The state of a robot's way to its goal or parking spot."""

    NO_POSE = 0
    CLAIMING = 1
    CONFLICT = 2
    PLANNING = 3
    DRIVING = 4
    WAITING = 5
    ARRIVED = 6
    PARKING = 7
    PARKED = 8
    UNREACHABLE = 9
    MANUAL = 10
    CUT_OFF = 11
