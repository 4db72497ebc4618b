"""
Detects that a robot's own loop has not run, and words the findings about pauses.

Peers cannot tell a silent process from a silent network. So the robot tells them: during a write
that hangs, by the heartbeats of its standby thread, and of any other pause when that has ended.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import ROBOT_PAUSED

# A pause of this length is a finding for RECENT_NS. A busy machine may cause shorter ones.
FINDING_NS_MIN = 5 * SECOND
RECENT_NS = 60 * SECOND
# The steps in this time after a boot load code and maps, so a gap that begins then is only logged.
BOOT_NS = 10 * SECOND
# After heartbeats for this long, a silence is that of a standby thread which has given up.
DISK_WAIT_NS = 5 * SECOND
# A longer pause is reported to the peers as this one, which fits into a message.
TOLD_NS_MAX = 1_000_000 * SECOND
CAUSES = 'its process was stopped, frozen, blocked, or short of CPU or memory'


class OwnPauses:
    """
    Measures the gaps between the steps of one robot.

    :param timeout_ns: a longer gap is a pause, since the peers notice it.
    :param boot_ns: when the robot has started.
    :ivar step_ns: when the newest step began in which a tick had passed.
    """

    def __init__(self, timeout_ns: int, boot_ns: int) -> None:
        self.step_ns = boot_ns
        self._boot_ns = boot_ns
        self._timeout_ns = timeout_ns
        # The newest step or heartbeat; None before the first step.
        self._running_ns: int | None = None
        self._untold_ns = 0
        # The end and the length of the last pause that is a finding.
        self._long: tuple[int, int] | None = None

    def on_step(self, now_ns: int) -> int:
        """Return the length of the pause before a step; 0 if there was none, or it was a write."""
        running_ns = now_ns if self._running_ns is None else self._running_ns
        gap_ns = now_ns - running_ns
        was_writing = running_ns - self.step_ns >= DISK_WAIT_NS
        self.step_ns = now_ns
        self._running_ns = now_ns
        if gap_ns <= self._timeout_ns or was_writing:
            return 0
        self._untold_ns = min(gap_ns, TOLD_NS_MAX)
        if gap_ns >= FINDING_NS_MIN and running_ns - self._boot_ns >= BOOT_NS:
            self._long = now_ns, gap_ns
        return gap_ns

    def on_keepalive(self, now_ns: int) -> None:
        """Record that the process runs, while its step waits for the disk."""
        self._running_ns = now_ns

    def take_untold_ns(self) -> int:
        """Return the length of a pause that the peers do not know yet, once; otherwise 0."""
        untold_ns = self._untold_ns
        self._untold_ns = 0
        return untold_ns

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Yield the finding about a recent pause."""
        if self._long is not None and now_ns - self._long[0] <= RECENT_NS:
            yield ROBOT_PAUSED.finding(
                f'was paused for {self._long[1] / SECOND:.0f} s: {CAUSES}',
                'look for what has suspended or slowed it; its silence was no fault of the network',
            )


def disk_wait_findings(robots: Iterable[str]) -> Iterator[Finding]:
    """Yield a finding for each peer whose disk write hangs."""
    for robot in robots:
        yield ROBOT_PAUSED.finding(
            f'{robot} has reported that a write to its disk hangs',
            'check its disk, and other programs that write to it',
            robots=(robot,),
        )
