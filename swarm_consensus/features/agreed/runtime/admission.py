"""
Limits the epochs that run at once, so that those which start also end soon.

Only starting is limited: a robot always joins the epochs of its peers. Stalled epochs do not count,
so they cannot block other subjects.
"""

from __future__ import annotations

from collections.abc import Iterator
from random import Random

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.features.agreed.finding_kinds import AGREED_OVERLOADED

# The finding appears once epochs have had to wait for this long.
OVERLOAD_NS = SECOND
# It ends when none has waited for this long.
RECOVERY_NS = 5 * SECOND


class EpochAdmission:
    """Decides when one robot may start an epoch."""

    def __init__(self, random: Random, now_ns: int) -> None:
        self._random = random
        self._deferred_ns = now_ns - RECOVERY_NS
        self._deferring_since_ns = self._deferred_ns
        self._was_full = False
        self._open_ns = now_ns

    def admit(self, now_ns: int, *, is_full: bool, backoff_ns: int) -> bool:
        """
        Return whether an epoch may start now.

        :param is_full: whether there is no room for another epoch.
        :param backoff_ns: longest random wait once there is room again. All robots see the room at
            the same time, and would each fill it.
        """
        if self._was_full and not is_full and now_ns - self._deferred_ns < OVERLOAD_NS:
            self._open_ns = now_ns + round(self._random.random() * backoff_ns)
        self._was_full = is_full
        if not is_full and now_ns >= self._open_ns:
            return True
        if now_ns - self._deferred_ns >= OVERLOAD_NS:
            self._deferring_since_ns = now_ns
        self._deferred_ns = now_ns
        return False

    def findings(self, robots: int, now_ns: int) -> Iterator[Finding]:
        """Report that epochs keep waiting."""
        is_lasting = self._deferred_ns - self._deferring_since_ns >= OVERLOAD_NS
        if is_lasting and now_ns - self._deferred_ns < RECOVERY_NS:
            yield AGREED_OVERLOADED.finding(
                text='decisions at the level agreed are late or missing: more are requested than '
                f'{robots} robots can agree on without filling the network',
                fix='decide fewer subjects or less often at this level, or use `level: committed`',
            )
