"""
Exceptions raised by and into missions.

`Cancelled` and `Continued` do not derive from `Exception`, so an `except Exception` around a step
does not catch them.
"""

from __future__ import annotations


class MissionError(Exception):
    """
    A step of a mission failed, or the mission reports its own failure.

    :ivar kind: error type, used by retry policies and by callers that wait for the mission.
    """

    def __init__(self, message: str, kind: str = '') -> None:
        super().__init__(message)
        self.kind = kind or type(self).__name__


class ActivityError(MissionError):
    """An activity failed and is not retried; `kind` is that of its last error."""


class ActivityTimedOutError(ActivityError):
    """
    An activity did not start or finish in time and is not retried.

    :ivar started: whether it had started, in which case its effect is unknown.
    """

    def __init__(self, message: str, started: bool) -> None:
        super().__init__(message)
        self.started = started


class ActivityUnknownError(ActivityError):
    """
    An activity was started, its outcome is unknown, and it is not retried.

    It is AT_MOST_ONCE or has no attempts left, and its robot is gone or has lost the running
    attempt.
    """


class RobotLostError(MissionError):
    """
    A mission has lost the robot that it reserved for a block.

    If the robot's last step had not finished, its progress is unknown.

    :ivar robot: name of the robot.
    :ivar reason: whether the robot went off duty or is gone.
    """

    def __init__(self, robot: str, reason: str) -> None:
        super().__init__(f"robot '{robot}' was lost: {reason}")
        self.robot = robot
        self.reason = reason


class ChildError(MissionError):
    """A child mission has failed or was cancelled; `kind` is that of its error."""


class TaskError(MissionError):
    """A task was not done; `kind` is TaskFailed, TaskCancelled, TaskExpired or TaskRefused."""


class TimedOutError(MissionError):
    """A wait timed out."""


class HistoryFullError(MissionError):
    """The run's history is full; call `continue_as_new` before that happens."""


class Cancelled(BaseException):  # noqa: N818
    """The mission, or this part of it, was cancelled."""


class Continued(BaseException):  # noqa: N818
    """
    The mission continues as a new run.

    :ivar input: encoded input of the new run.
    """

    def __init__(self, input: bytes) -> None:
        super().__init__('the mission goes on as a new run')
        self.input = input


class Halted(BaseException):  # noqa: N818
    """The interpreter has stopped; the code is being torn down and can make no requests."""


class NonDeterminismError(Exception):
    """
    The code of a mission diverges from its history.

    :ivar place: `file:line` of the command, or of where the code waits.
    :ivar event: number of the mismatching event, starting at 1; 0 if there is none.
    """

    def __init__(self, place: str, event: int, message: str) -> None:
        super().__init__(f'{place}: {message}')
        self.place = place
        self.event = event
