"""Send rates of a robot, computed from the counters in its statuses."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import RadioStatus, RobotStatus
from swarm_consensus.core.radio.pacing.budget import wire_bytes
from swarm_consensus.core.radio.wire.frame import ClassTraffic
from swarm_consensus.views.values import ClassUse, SendRate

# Minimum interval for a rate; statuses triggered by a change can arrive too close together.
SPAN_MIN_NS = SECOND


class _Meter:
    """Turns named counters into rates per second."""

    def __init__(self) -> None:
        self.rates: dict[str, float] = {}
        self._since_ns: int | None = None
        self._counts: Mapping[str, int] = {}

    def update(self, counts: Mapping[str, int], stamp_ns: int) -> None:
        # If the robot's clock was set back, a new interval starts.
        if self._since_ns is not None and stamp_ns >= self._since_ns:
            if stamp_ns - self._since_ns < SPAN_MIN_NS:
                return
            seconds = (stamp_ns - self._since_ns) / SECOND
            self.rates = {
                name: max(0, count - self._counts.get(name, 0)) / seconds
                for name, count in counts.items()
            }
        self._since_ns, self._counts = stamp_ns, counts


class Rates:
    """The send rates of one robot during one boot."""

    def __init__(self) -> None:
        # The two statuses arrive separately, so each has its own time base.
        self._frames = _Meter()
        self._radio = _Meter()

    def tell(self, status: RobotStatus, stamp_ns: int) -> None:
        """Update the rates from the counters of a status."""
        header_bytes = wire_bytes(len(status.robot), 0, 0, 0)
        counts = {each.traffic_class.name: each.bytes for each in status.traffic}
        counts['one copy'] = sum(each.bytes + each.frames * header_bytes for each in status.traffic)
        self._frames.update(counts, stamp_ns)

    def tell_radio(self, radio: RadioStatus, stamp_ns: int) -> None:
        """Update the rates from the counters of a radio status."""
        self._radio.update({'sent': radio.sent_bytes}, stamp_ns)

    def sends(self, status: RobotStatus) -> SendRate | None:
        """Return the total rates for the newest status, or None if they are not known yet."""
        one_copy = self._frames.rates.get('one copy')
        if one_copy is None or status.radio is None or not self._radio.rates:
            return None
        return SendRate(self._radio.rates['sent'], status.radio.bytes_per_second, one_copy)

    def uses(self, traffic: Sequence[ClassTraffic]) -> tuple[ClassUse, ...]:
        """Return the robot's traffic per class, given its newest counters."""
        return tuple(
            ClassUse(
                each.traffic_class.name.lower(),
                self._frames.rates.get(each.traffic_class.name, -1.0),
                each.waiting_bytes,
                each.pressure,
                each.dropped,
                each.coalesced,
            )
            for each in traffic
        )
