"""
One attempt of an activity, as its function sees it; the same on a robot and in a simulation.

An activity is an ordinary function of (context, input). What it returns is its result, what it
raises is its failure; both go into the history. It is asked to end through the context, and has to
look there now and then: nobody can stop a thread that does not.
"""

from __future__ import annotations

from collections.abc import Callable
import threading
from typing import Any

from swarm_consensus.missions import MissionError, Registry
from swarm_consensus.missions.payload import pack, unpack
from swarm_consensus.protocols.missions.operations import EndKind
from swarm_consensus.runtime.events import Input
from swarm_consensus.runtime.mission_events import ActivityEnded, ActivityHeartbeat, ActivityJob


class ActivityCancelled(Exception):  # noqa: N818
    """The activity ends because it was asked to."""


class OutcomeUnknown(Exception):  # noqa: N818
    """
    The activity cannot know how far it came, as what did the work is gone.

    Whether it is done again is what its mission says by `delivery`, as where a robot is gone.
    """


class ActivityContext:
    """
    What an activity knows of itself.

    :ivar mission: that it is done for.
    :ivar robot: that does it.
    :ivar attempt: which attempt this is, from 1.
    :ivar token: the same for all attempts: hand it to whoever has the effect, so that it has it
        once.
    :ivar repeated: of an earlier attempt nobody knows how far it came.
    :ivar details: what the last sign of life of an earlier attempt said; None: nothing.
    :ivar stopped: names the stops of all robots that hold here now; '': none does.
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
        """Whether it is asked to end."""
        return self._stop.is_set()

    def wait(self, seconds: float) -> None:
        """
        Wait, unless it is asked to end.

        :raises ActivityCancelled: it is.
        """
        if self._stop.wait(seconds):
            raise ActivityCancelled(self._reason)

    def heartbeat(self, details: object = None) -> None:
        """
        Give a sign of life, with how far it is; the next attempt is told.

        :raises ActivityCancelled: it is asked to end.
        """
        if self._stop.is_set():
            raise ActivityCancelled(self._reason)
        self.beat(details)

    def beat(self, details: object = None) -> None:
        """Give a sign of life, also while it is ending because it was asked to."""
        self._put(ActivityHeartbeat(self._job.attempt, pack(details, 'the details')))

    def stop(self, reason: str) -> None:
        """Ask it to end."""
        self._reason = reason
        self._stop.set()

    def run(self, registry: Registry) -> ActivityEnded:
        """Call the activity with this context; returns how it ended."""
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
        # The activity is the user's: whatever it raises is its failure, and is in the history.
        except BaseException as error:  # noqa: BLE001
            kind = error.kind if isinstance(error, MissionError) else type(error).__name__
            return ActivityEnded(job.attempt, EndKind.FAILED, kind=kind, message=str(error))
