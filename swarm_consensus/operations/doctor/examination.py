"""The input and the result of each examination of the doctor."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.views.values import SwarmView

# Discovery takes this long on a healthy network, and robots report once a second.
LISTEN_MIN_S = 3.0


@dataclass(frozen=True, slots=True)
class Scope:
    """
    The swarm to examine. Any thread may use it.

    :param swarm: the content of the swarm.yaml; None if no file was given.
    :param look: returns the current view of the swarm. It is empty at first, and fills within
        about `LISTEN_MIN_S`.
    :param deadline_s: the `time.monotonic()` by which an examination must have returned.
    """

    swarm: Swarm | None
    look: Callable[[], SwarmView]
    deadline_s: float

    def heard(self) -> tuple[str, ...]:
        """Return the robots whose status arrives here."""
        return tuple(row.robot for row in self.look().robots if row.heard)

    def absent(self) -> tuple[str, ...]:
        """Return the robots that are expected and not heard."""
        return absent_robots(self.swarm, self.look())


def absent_robots(swarm: Swarm | None, view: SwarmView) -> tuple[str, ...]:
    """Return the robots that the file or the log names, or that are alive, and are not heard."""
    expected = {robot.name for robot in swarm.robots} if swarm else set()
    expected |= {
        row.robot
        for row in view.robots
        if row.part in ('voter', 'learner') or row.state in ('alive', 'suspect')
    }
    expected -= view.work.fleet.may_be_off
    return tuple(sorted(expected - {row.robot for row in view.robots if row.heard}))


@dataclass(frozen=True, slots=True)
class Examination:
    """
    The result of an examination.

    A finding of the network explains the absence of its `robots`, or of all robots if it is an
    error and names none. It then replaces `robot-absent`, and takes in the symptoms of the absence.

    :param unexamined: what could not be examined and why, one line each.
    :param symptoms: codes of other examinations' findings that only follow from `findings`.
    """

    findings: tuple[Finding, ...] = ()
    unexamined: tuple[str, ...] = ()
    symptoms: frozenset[str] = frozenset()
