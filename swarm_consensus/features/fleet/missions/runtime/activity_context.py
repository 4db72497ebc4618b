"""
Context of one activity attempt; identical on a robot and in simulation.

An activity is an ordinary function of (context, input). Its return value is its result and an
exception is its failure; both are recorded in the history. Cancellation is cooperative: the
activity must poll the context, since a thread cannot be stopped from outside.
"""

from __future__ import annotations

from collections.abc import Callable
import threading
from typing import Any

from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.fleet.missions.engine.errors import MissionError
from swarm_consensus.features.fleet.missions.engine.payload import pack, unpack
from swarm_consensus.features.fleet.missions.engine.registry import Registry
from swarm_consensus.features.fleet.missions.messages import (
    ActivityEnded,
    ActivityHeartbeat,
    ActivityJob,
)
from swarm_consensus.features.fleet.missions.protocol.operations import EndKind


class ActivityCancelled(Exception):  # noqa: N818
    """Raised when the activity stops on a cancel request."""


class OutcomeUnknown(Exception):  # noqa: N818
    """
    The activity's progress is unknown because the component doing the work was lost.

    The mission's `delivery` setting decides whether it is retried, as when a robot is lost.
    """


class ActivityContext:
    """
    Context passed to a running activity.

    :ivar mission: the mission that the activity belongs to.
    :ivar robot: the robot that runs the activity.
    :ivar attempt: attempt number, starting at 1.
    :ivar token: idempotency key, equal for all attempts; pass it to the service that performs the
        side effect.
    :ivar repeated: whether the outcome of an earlier attempt is unknown.
    :ivar details: details from the last heartbeat of an earlier attempt; None if there are none.
    :ivar stopped: names of the fleet stops active on this robot; '' if there are none.
    """

    def __init__(self, job: ActivityJob, put: Callable[[Input], object], robot: str = '') -> None:
        self.mission = job.attempt.mission
        self.robot = robot
        self.attempt = job.attempt.attempt
        self.token = job.token
        self.repeated = job.repeated
        self.details = unpack(job.beat, 'the details') if job.beat else None
        self.stopped = ''
        self._job = job
        self._put = put
        self._stop = threading.Event()
        self._reason = ''

    @property
    def cancelled(self) -> bool:
        """Whether cancellation was requested."""
        return self._stop.is_set()

    def wait(self, seconds: float) -> None:
        """
        Sleep for `seconds` unless the activity is cancelled.

        :raises ActivityCancelled: if cancellation was requested.
        """
        if self._stop.wait(seconds):
            raise ActivityCancelled(self._reason)

    def heartbeat(self, details: object = None) -> None:
        """
        Send a heartbeat with progress details, which the next attempt receives.

        :raises ActivityCancelled: if cancellation was requested.
        """
        if self._stop.is_set():
            raise ActivityCancelled(self._reason)
        self.beat(details)

    def beat(self, details: object = None) -> None:
        """Send a heartbeat, even after cancellation was requested."""
        self._put(ActivityHeartbeat(self._job.attempt, pack(details, 'the details')))

    def stop(self, reason: str) -> None:
        """Request cancellation."""
        self._reason = reason
        self._stop.set()

    def run(self, registry: Registry) -> ActivityEnded:
        """Call the activity with this context and return its outcome."""
        job = self._job
        function: Any = registry.activity(job.name)
        try:
            result = function(self, unpack(job.input, 'the input'))
            data = pack(result, f"the result of '{job.name}'")
            return ActivityEnded(job.attempt, EndKind.COMPLETED, data)
        except ActivityCancelled as error:
            return ActivityEnded(
                job.attempt, EndKind.CANCELLED, kind='Cancelled', message=str(error)
            )
        except OutcomeUnknown as error:
            return ActivityEnded(
                job.attempt, EndKind.UNKNOWN, kind='OutcomeUnknown', message=str(error)
            )
        # The activity is user code: any exception is recorded in the history as its failure.
        except BaseException as error:  # noqa: BLE001
            kind = error.kind if isinstance(error, MissionError) else type(error).__name__
            return ActivityEnded(job.attempt, EndKind.FAILED, kind=kind, message=str(error))
