"""
Variations of a recording, so that a result does not depend on one start, one team or one odometry.

Use `EXAMINED` to find the causes of errors. `HELD_OUT` only checks the result: do not tune
constants on it. Robots that a variation leaves out are still detected, as unknown moving objects.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from bench.features.objects.objects_data import ROBOTS, Floats, Recording


@dataclass(frozen=True, slots=True)
class Variation:
    """
    A part of a recording, in which the robots start without any knowledge.

    :param start_s: offset from the start of the recording.
    :param drift: added to the heading of the odometry, in rad per m; the sign alternates by robot.
    """

    start_s: float
    length_s: float = 240.0
    robots: tuple[int, ...] = ROBOTS
    drift: float = 0.0

    def __str__(self) -> str:
        robots = '' if self.robots == ROBOTS else ', robots ' + ' '.join(map(str, self.robots))
        drift = f', drift {self.drift:g} rad/m' if self.drift else ''
        return f'{self.start_s:g} to {self.start_s + self.length_s:g} s{robots}{drift}'

    def fits(self, recording: Recording) -> bool:
        """Return whether the recording is long enough."""
        end_s = min(float(table[-1, 0]) for table in recording.odometry.values())
        return _begin_s(recording) + self.start_s + self.length_s <= end_s

    def of(self, recording: Recording) -> Recording:
        """Return the varied recording, without true poses."""
        begin_s = _begin_s(recording) + self.start_s

        def part(table: Floats) -> Floats:
            return table[(table[:, 0] >= begin_s) & (table[:, 0] <= begin_s + self.length_s)]

        odometry = {robot: part(recording.odometry[robot]) for robot in self.robots}
        for robot, table in odometry.items():
            table[:, 2] += (-1) ** robot * self.drift * table[:, 1]
        measurements = {robot: part(recording.measurements[robot]) for robot in self.robots}
        return replace(recording, measurements=measurements, odometry=odometry, truth={})


def _begin_s(recording: Recording) -> float:
    return max(float(table[0, 0]) for table in recording.odometry.values())


EXAMINED = (
    Variation(0.0),
    Variation(300.0),
    Variation(600.0),
    Variation(150.0, robots=(1, 3, 5), drift=0.05),
    Variation(450.0, robots=(2, 4)),
)
HELD_OUT = (
    Variation(900.0),
    Variation(1200.0, drift=0.05),
    Variation(1000.0, robots=(2, 3, 4)),
    Variation(1100.0, robots=(1, 4, 5), drift=0.03),
    Variation(1230.0, robots=(3, 5)),
)
