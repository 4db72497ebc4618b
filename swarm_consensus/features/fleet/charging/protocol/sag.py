"""Measures how much lower a battery reads while its robot drives, by its recovery at rest."""

from __future__ import annotations

# A larger change within seconds is no sag, but a new battery or a recalibration.
SAG_MAX = 0.25
# Movement in this many steps is a drive.
DRIVE_STEPS = 10


class SagMeter:
    """
    The sag of one battery.

    :param rest_ns: the setting `battery_rest_time`.
    :ivar amount: the last recovery. Until that is complete, the largest one.
    :ivar moved_ns: when the robot last moved.
    :ivar is_rested: whether it has stood for `rest_ns` since.
    """

    def __init__(self, rest_ns: int) -> None:
        self.amount = 0.0
        self.moved_ns = 0
        self.is_rested = True
        self._rest_ns = rest_ns
        self._is_measured = False
        # The steps in which the robot has moved since it was last rested.
        self._drive_steps = 0
        # The reading at `moved_ns`; None once a rise is no longer a recovery.
        self._loaded_reading: float | None = None

    @property
    def is_unknown(self) -> bool:
        """Whether the battery may sag now, by more than `amount`."""
        return not (self.is_rested or self._is_measured)

    def step(self, now_ns: int, moved_ns: int, reading: float, *, may_charge: bool) -> None:
        """Process the confirmed reading; `moved_ns` is when the robot last moved."""
        if moved_ns > self.moved_ns:
            self.moved_ns = moved_ns
            self._loaded_reading = reading
            self._drive_steps += 1
        self.is_rested = now_ns - moved_ns >= self._rest_ns
        if may_charge:
            self._loaded_reading = None
        if self._loaded_reading is not None:
            self._take_recovery(max(0.0, reading - self._loaded_reading))
        if self.is_rested:
            self._loaded_reading = None
            self._drive_steps = 0

    def _take_recovery(self, recovered: float) -> None:
        if recovered > SAG_MAX:
            return
        if self.is_rested and self._drive_steps >= DRIVE_STEPS:
            self.amount = recovered
            self._is_measured = True
        else:
            self.amount = max(self.amount, recovered)
