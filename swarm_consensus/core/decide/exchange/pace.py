"""
Divides a robot's evidence among its allowances (core/radio/runtime/channel.py), and reports waits.

A subject is *noisy* while its beliefs keep changing. Noisy subjects have allowances of their own,
so that they delay only each other: one for large changes, and a smaller one for details.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import EVIDENCE_PACED
from swarm_consensus.core.health.impairment import Impairment
from swarm_consensus.core.radio.pacing.budget import PRESSURE_FULL_NS
from swarm_consensus.core.radio.runtime.channel import ChannelUse, RadioChannel

# A quiet subject changes once in this time, and saves unused changes up for this long.
CHANGE_NS = 500 * MILLISECOND
BURST_NS = 6 * CHANGE_NS
# Evidence that has waited this long is late. It is reported if that keeps happening.
LATE_NS = 100 * MILLISECOND
NOISY_LATE_NS = 50 * MILLISECOND
REPORT_AFTER_NS = 2 * SECOND
REPORT_FOR_NS = 10 * SECOND
NAMED_SUBJECTS_MAX = 5


@dataclass(slots=True)
class _Noise:
    """The times by which a quiet subject would have had as many changes: all, and large ones."""

    all_ns: int
    large_ns: int
    lateness: Impairment = field(default_factory=lambda: Impairment(REPORT_FOR_NS))


class EvidencePace:
    """
    The noise of each open subject, and the waits of this robot's evidence.

    :ivar has_waited: whether the cameras have ever had to be slowed.
    """

    def __init__(self, channel: RadioChannel) -> None:
        self._channel = channel
        self._noise: dict[str, _Noise] = {}
        self.has_waited = False
        self._longest_wait_ns = 0
        self._lateness = Impairment(REPORT_FOR_NS)

    def count_change(self, subject: str, now_ns: int, *, is_large: bool) -> ChannelUse:
        """Count a belief that is no renewal, and return the allowance that pays for it."""
        noise = self._noise.get(subject) or self._noise.setdefault(
            subject, _Noise(now_ns - BURST_NS, now_ns - BURST_NS)
        )
        noise.all_ns = _after_change(noise.all_ns, now_ns)
        if not is_large:
            return ChannelUse.DETAILS if noise.all_ns > now_ns else ChannelUse.BELIEFS
        noise.large_ns = _after_change(noise.large_ns, now_ns)
        return ChannelUse.CHANGES if noise.large_ns > now_ns else ChannelUse.BELIEFS

    def close(self, subject: str) -> None:
        """Forget a subject that is no longer open."""
        self._noise.pop(subject, None)

    def on_wait(self, subject: str, use: ChannelUse, wait_ns: int, now_ns: int) -> None:
        """Record for how long an item has waited for its allowance so far."""
        if use is not ChannelUse.BELIEFS and self._channel.speed >= 1.0:
            # `flow` would slow the cameras of all subjects.
            if wait_ns >= NOISY_LATE_NS and subject in self._noise:
                self._noise[subject].lateness.update((now_ns,), now_ns)
            return
        self.has_waited = True
        self._longest_wait_ns = max(self._longest_wait_ns, wait_ns)
        if wait_ns >= LATE_NS:
            self.on_late(now_ns)

    def on_late(self, now_ns: int) -> None:
        """Record that evidence is late."""
        self._lateness.update((now_ns,), now_ns)

    def take_pressure(self) -> float:
        """Return the longest wait since the last call, on the scale of `Budget.pressure`."""
        wait_ns = self._longest_wait_ns
        self._longest_wait_ns = 0
        return min(1.0, wait_ns / PRESSURE_FULL_NS)

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Report that evidence keeps being late, and why."""
        if _has_lasted(self._lateness, now_ns):
            robots = self._channel.robots
            cause = f'beliefs change faster than the radio carries them for {robots} robots'
            if self._channel.speed < 1.0:
                cause = 'the radio delays packets, because it is slow or full'
            yield EVIDENCE_PACED.finding(
                f'{cause}, so evidence waits, and decisions come later and less often',
                'lower `rate_max`, raise `evidence_age_max`, or use fewer subjects or a faster '
                'radio',
            )
        noisy = sorted(x for x, noise in self._noise.items() if _has_lasted(noise.lateness, now_ns))
        for subject in noisy[:NAMED_SUBJECTS_MAX]:
            yield EVIDENCE_PACED.finding(
                f"the beliefs on '{subject}' change faster than its share of the radio carries "
                'them, so its evidence waits; other subjects do not',
                'check whether the robots disagree on it, or lower `rate_max`',
                about=subject,
            )


def _after_change(paid_ns: int, now_ns: int) -> int:
    """Count a change as in ITU-T I.371. The limit makes a subject quiet soon after its noise."""
    return min(max(paid_ns, now_ns - BURST_NS) + CHANGE_NS, now_ns + 2 * CHANGE_NS)


def _has_lasted(lateness: Impairment, now_ns: int) -> bool:
    lateness.update((), now_ns)
    return lateness.duration_ns >= REPORT_AFTER_NS
