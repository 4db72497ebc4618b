"""Tells whether a robot that is connected to a charger charges."""

from __future__ import annotations

from enum import Enum, auto

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.charging.protocol.battery import FULL_MIN, BatteryGauge
from swarm_consensus.features.fleet.charging.protocol.readings import CONFIRM_NS, Supply

# A rise of this much is progress, and one of PROOF shows that the charger works.
RISE = 0.005
PROOF = 0.02
# A fall of this much is a loss of power. A reading in whole per cent may flicker by less.
FALL = 0.015
# A drive affects the level for this long after its end.
LAG_NS = 2 * CONFIRM_NS
# A robot counts as charging for this long after docking or a rise, without further evidence.
TRUST_NS = 60 * SECOND
# A level that moves in coarse steps may take this many times its last step's time for the next.
STEP_TOLERANCE = 1.5


class Power(Enum):
    """The state of one connection. The last three end it."""

    # Nothing shows that the battery charges.
    AWAITED = auto()
    CHARGING = auto()
    FULL = auto()
    # The status says that there is no power, or the level has fallen.
    LOST = auto()
    # The level has not risen for `charge_timeout`.
    STALLED = auto()


class PowerWatch:
    """
    Watches the battery from the moment of docking.

    :param is_retry: whether an attempt has failed before. A status that has never reported power
        may be a constant, so it causes only one retry.
    :ivar reason: why the power is LOST or STALLED.
    """

    def __init__(self, now_ns: int, gauge: BatteryGauge, *, is_retry: bool) -> None:
        self.state = Power.AWAITED
        self.reason = ''
        self._gauge = gauge
        self._mode = gauge.mode
        self._is_retry = is_retry
        self._docked_ns = now_ns
        self._timeout_ns = round(gauge.settings.charge_timeout * SECOND)
        # A status without power counts from this time on.
        self._power_due_ns = now_ns + round(gauge.settings.dock_power_timeout * SECOND)
        self._risen_ns = now_ns
        # The last rise shows a charge for this long.
        self._trust_ns = TRUST_NS
        self._stepped_ns = now_ns
        # The first level that counts, the level at `_risen_ns`, and the highest level.
        self._first: float | None = None
        self._mark = 0.0
        self._peak = 0.0

    @property
    def has_gained(self) -> bool:
        """Whether the battery has gained enough to show that the charger works."""
        return self._first is not None and self._peak >= self._first + PROOF

    @property
    def is_unconfirmed(self) -> bool:
        """Whether nothing shows a charge, and the short wait of a first attempt is over."""
        has_waited = self._is_retry or self._stepped_ns - self._docked_ns >= TRUST_NS
        return self.state is not Power.CHARGING and has_waited

    @property
    def keeps_draining(self) -> bool:
        """Whether the robot has docked again, and its current and level still show no charge."""
        has_waited = self._stepped_ns - self._docked_ns >= TRUST_NS
        return self._is_retry and has_waited and self._gauge.drains and not self._has_risen

    @property
    def _has_risen(self) -> bool:
        return self._first is not None and self._mark > self._first

    def is_overdue(self, now_ns: int) -> bool:
        """Return whether no rise was seen for `charge_timeout`."""
        return now_ns - self._risen_ns > self._timeout_ns

    def step(self, now_ns: int) -> None:
        """Update `state`."""
        self._stepped_ns = now_ns
        level = self._gauge.level(now_ns)
        if level is None:
            self.state = Power.AWAITED
            return
        if self._gauge.has_power:
            self._power_due_ns = min(self._power_due_ns, now_ns)
        if self._first is None and not self._has_settled(now_ns):
            self._mark = level
            self._peak = level
        elif self._first is None:
            self._first = level
            self._mark = level
        if self._gauge.mode is not self._mode:
            # The gauge may have corrected a rise, which is no loss of power.
            self._mode = self._gauge.mode
            self._peak = level
        self._peak = max(self._peak, level)
        if level >= self._mark + RISE:
            self._mark = level
            self._trust_ns = max(TRUST_NS, round(STEP_TOLERANCE * (now_ns - self._risen_ns)))
            self._risen_ns = now_ns
        self.state, self.reason = self._judge(now_ns, level)

    def _has_settled(self, now_ns: int) -> bool:
        """Return whether a change of the level comes from the charger, not from the drive."""
        gauge = self._gauge
        rest_ns = 0 if gauge.has_power else round(gauge.settings.battery_rest_time * SECOND)
        return now_ns - self._docked_ns >= max(LAG_NS, min(rest_ns, self._timeout_ns // 2))

    def _judge(self, now_ns: int, level: float) -> tuple[Power, str]:
        gauge = self._gauge
        if level >= gauge.full or (gauge.supply is Supply.FULL and level >= gauge.top):
            return Power.FULL, ''
        if level <= self._peak - FALL:
            return Power.LOST, 'its battery level fell'
        if gauge.supply is Supply.NO_POWER or (gauge.denies_power and not self._is_retry):
            if now_ns >= self._power_due_ns:
                return Power.LOST, 'its battery reported no power'
            return Power.AWAITED, ''
        if self.is_overdue(now_ns):
            if level >= FULL_MIN:
                return Power.FULL, ''
            return Power.STALLED, f'its battery did not rise in {self._timeout_ns / SECOND:g} s'
        charges = gauge.has_power or self._rises(now_ns, level)
        return Power.CHARGING if charges else Power.AWAITED, ''

    def _rises(self, now_ns: int, level: float) -> bool:
        """Return whether the level alone shows that the battery charges now."""
        # Only a clear gain outweighs a status that denies power.
        has_risen = self.has_gained if self._gauge.denies_power else self._has_risen
        return has_risen and level >= self._peak and now_ns - self._risen_ns <= self._trust_ns
