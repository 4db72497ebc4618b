"""
Nav2 error codes that indicate a robot fault, so another robot may still do the task.

NavigateToPose returns the lowest code of the actions in its behaviour tree. The numbers are those
of nav2_msgs/action in 1.3.12 (Jazzy), 1.4.2 (Kilted) and 1.5.1 (Lyrical). Each distribution only
adds codes, so one table serves all. Any other code counts against the task, UNKNOWN included: a
task that no robot can do has to end.
"""

ROBOT_FAULTS = {
    101: 'FollowPath.INVALID_CONTROLLER',
    102: 'FollowPath.TF_ERROR',
    107: 'FollowPath.CONTROLLER_TIMED_OUT',
    201: 'ComputePathToPose.INVALID_PLANNER',
    202: 'ComputePathToPose.TF_ERROR',
    203: 'ComputePathToPose.START_OUTSIDE_MAP',
    205: 'ComputePathToPose.START_OCCUPIED',
    301: 'ComputePathThroughPoses.INVALID_PLANNER',
    302: 'ComputePathThroughPoses.TF_ERROR',
    303: 'ComputePathThroughPoses.START_OUTSIDE_MAP',
    305: 'ComputePathThroughPoses.START_OCCUPIED',
    401: 'ComputeRoute.TF_ERROR',
    402: 'ComputeRoute.NO_VALID_GRAPH',
    407: 'ComputeRoute.INVALID_EDGE_SCORER_USE',
    501: 'SmoothPath.INVALID_SMOOTHER',
    702: 'Spin.TF_ERROR',
    712: 'BackUp.TF_ERROR',
    713: 'BackUp.INVALID_INPUT',
    722: 'DriveOnHeading.TF_ERROR',
    724: 'DriveOnHeading.INVALID_INPUT',
    # Since Kilted.
    9001: 'NavigateToPose.FAILED_TO_LOAD_BEHAVIOR_TREE',
    9002: 'NavigateToPose.TF_ERROR',
    # Since Lyrical: a server used by the behaviour tree is inactive or does not respond.
    1: 'GOAL_REJECTED',
    2: 'SEND_GOAL_FAILURE',
    108: 'FollowPath.TIMEOUT',
}
# An abort within this time may be a refusal to start.
REFUSAL_S = 2.0
REFUSED = 'it aborted at once; is another navigator active, or a transform or its tree missing?'


def robot_fault(code: int, reason: str, had_feedback: bool, age_s: float) -> str:
    """
    Return the robot fault that aborted a goal, or '' if it counts against the task.

    Jazzy and Kilted accept a goal that they cannot start, and may abort it with an empty result.
    """
    if code in ROBOT_FAULTS:
        return f'{ROBOT_FAULTS[code]} {reason}'
    return '' if code or reason or had_feedback or age_s > REFUSAL_S else REFUSED
