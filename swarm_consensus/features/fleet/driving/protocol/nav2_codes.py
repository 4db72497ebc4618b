"""The values of `error_code` in the results of Nav2's actions."""

from __future__ import annotations

from enum import IntEnum


class Nav2Code(IntEnum):
    """
    The codes that this package reads or sends; the prefix of a name stands for the action.

    The numbers are those of nav2_msgs/action in 1.3.12 (Jazzy), 1.4.2 (Kilted) and 1.5.1 (Lyrical);
    each release only adds codes. A result may have a code that is not listed here, so a received
    code stays an `int`. Convert a member with `int` for a ROS message.
    """

    NONE = 0

    # Since Lyrical: a server used by the behaviour tree is inactive or does not respond.
    GOAL_REJECTED = 1
    SEND_GOAL_FAILURE = 2

    # FollowPath
    FOLLOW_UNKNOWN = 100
    FOLLOW_INVALID_CONTROLLER = 101
    FOLLOW_TF_ERROR = 102
    FOLLOW_INVALID_PATH = 103
    # An obstacle is on the path.
    FOLLOW_PATIENCE_EXCEEDED = 104
    FOLLOW_FAILED_TO_MAKE_PROGRESS = 105
    FOLLOW_CONTROLLER_TIMED_OUT = 107
    # Since Lyrical.
    FOLLOW_TIMEOUT = 108

    # ComputePathToPose
    PLAN_INVALID_PLANNER = 201
    PLAN_TF_ERROR = 202
    PLAN_START_OUTSIDE_MAP = 203
    PLAN_GOAL_OUTSIDE_MAP = 204
    PLAN_START_OCCUPIED = 205
    PLAN_TIMEOUT = 207
    PLAN_NO_VALID_PATH = 208

    # ComputePathThroughPoses
    PLAN_THROUGH_INVALID_PLANNER = 301
    PLAN_THROUGH_TF_ERROR = 302
    PLAN_THROUGH_START_OUTSIDE_MAP = 303
    PLAN_THROUGH_START_OCCUPIED = 305

    # ComputeRoute
    ROUTE_TF_ERROR = 401
    ROUTE_NO_VALID_GRAPH = 402
    ROUTE_INVALID_EDGE_SCORER_USE = 407

    # SmoothPath
    SMOOTH_INVALID_SMOOTHER = 501

    # Spin, BackUp and DriveOnHeading
    SPIN_TF_ERROR = 702
    BACK_UP_TF_ERROR = 712
    BACK_UP_INVALID_INPUT = 713
    DRIVE_ON_HEADING_TF_ERROR = 722
    DRIVE_ON_HEADING_INVALID_INPUT = 724

    # NavigateToPose, since Kilted.
    NAVIGATE_UNKNOWN = 9000
    NAVIGATE_FAILED_TO_LOAD_BEHAVIOR_TREE = 9001
    NAVIGATE_TF_ERROR = 9002
