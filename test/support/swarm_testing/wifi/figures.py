"""The result of one run. Times omit computing and the disk, and are infinite without an answer."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
import math


@dataclass(frozen=True, slots=True, kw_only=True)
class Figures:
    """
    Rates cover the measurement. Health covers all time on Wi-Fi, with the warm-up and the drain.

    :param p50_ms: median of `decisions_ms`; None without timed decisions.
    :param unanswered_percent: share of the pairs of a robot and a timed decision without an answer.
    :param scene_p50_ms: time until a robot follows a change of a scene; None if none was timed.
    :param stop_ms: time until the stop has reached all robots; None without a stop.
    :param airtime_percent: time in which any radio transmits, without gaps and backoff.
    :param lost_percent: frames that did not arrive, including those still queued at the end.
    :param quorum_losses: how often any robot lost its quorum.
    :param suspected: how often any robot reported another as suspected; `dead` likewise.
    :param not_alive: how often a robot's list of live robots lost a member.
    :param complete_s: of `recovery`, the last whole second at whose end a list of live robots was
        incomplete, plus one; infinite if that was the last. None without `recovery`.
    :param calm_s: likewise for the seconds in which a robot was suspected or called dead.
    :param late_deaths: how often a robot was called dead in `recovery`.
    :param final_packets_per_s: the rate in its last two seconds.
    :param findings: by code, the number of robots that had the finding.
    :param decisions_ms: for each timed decision, the time until the last robot knew it.
    """

    p50_ms: float | None
    p95_ms: float | None
    unanswered_percent: float
    scene_p50_ms: float | None
    scene_p95_ms: float | None
    stop_ms: float | None
    airtime_percent: float
    packets_per_s: int
    packets_per_s_by_class: dict[str, int]
    lost_percent: float
    one_way_p50_ms: float | None
    one_way_p95_ms: float | None
    quorum_losses: int
    new_leaders: int
    suspected: int
    dead: int
    not_alive: int
    complete_s: float | None
    calm_s: float | None
    late_deaths: int
    final_packets_per_s: int | None
    findings: dict[str, int]
    decisions_ms: list[float]


def nearest_rank(values: Sequence[float], percent: int) -> float | None:
    """Return a percentile without interpolation, so that values may be infinite; None if empty."""
    if not values:
        return None
    return round(sorted(values)[math.ceil(len(values) * percent / 100) - 1], 1)
