"""Value types of the supervisor: restart policy, timeouts, process states and events."""

from __future__ import annotations

from enum import Enum
import signal

from swarm_consensus.core.base.values import value

# Exit code by which a program signals that a restart will not help.
EXIT_CONFIGURATION = 2
# Stops a node like SIGINT, and tells it that it will be started again at once.
RESTART_SIGNAL = signal.SIGUSR1


@value
class Respawn:
    """
    Restart policy with exponential backoff: the delay doubles with each consecutive crash.

    :param delay_min: delay before the first restart, s.
    :param delay_max: maximum delay, s.
    :param healthy_after: run time after which the delay is reset to `delay_min`, s.
    """

    delay_min: float = 0.5
    delay_max: float = 10.0
    healthy_after: float = 30.0

    def delay(self, deaths: int) -> float:
        """Return the delay after the given number of consecutive crashes, starting at 1."""
        return float(min(self.delay_max, self.delay_min * 2.0 ** min(deaths - 1, 30)))


@value
class Patience:
    """Timeouts for a process to exit after each signal, s."""

    interrupt: float = 5.0
    terminate: float = 3.0
    # After SIGKILL, only a process stuck in the kernel takes long, e.g. on an unresponsive disk.
    kill: float = 30.0

    @property
    def before_kill(self) -> float:
        """Total time that a process has to exit before it is killed, s."""
        return self.interrupt + self.terminate

    @staticmethod
    def lasting(seconds: float) -> Patience:
        """Return timeouts scaled so that SIGKILL is sent after `seconds`."""
        usual = Patience()
        share = seconds / usual.before_kill
        return Patience(share * usual.interrupt, share * usual.terminate)


class Phase(Enum):
    """Lifecycle phase of a process."""

    DOWN = 'down'  # not supposed to run
    RUNNING = 'running'
    ENDING = 'ending'
    WAITING = 'waiting'  # died and will be restarted
    ENDED = 'ended'  # exited by itself and will not be restarted
    FAILED = 'failed'  # a restart would not help


class ProcessEventKind(Enum):
    """Type of a process event."""

    STARTED = 'started'
    DIED = 'died'
    ENDED = 'ended'
    RESTARTING = 'restarting'
    FAILED = 'failed'
    STUCK = 'stuck'


# After these events a node is not running, and no restart is due.
FINAL_EVENTS = (ProcessEventKind.DIED, ProcessEventKind.ENDED, ProcessEventKind.FAILED)


@value
class ProcessEvent:
    """A process event, with a human-readable description."""

    kind: ProcessEventKind
    label: str
    robot: str
    text: str


@value
class ProcessState:
    """
    State of a supervised process.

    :param pid: process id; 0 if it is not running.
    :param starts: number of times it was started.
    :param exit_code: most recent exit code; None if it has never exited.
    """

    label: str
    robot: str
    phase: Phase
    pid: int
    starts: int
    exit_code: int | None
