"""
Turns the scores of one camera's detector into its belief that an object is present.

A score is not a probability. Detectors seldom report what is not there, and often miss what is. So
each image only names *target* log-odds, and the belief moves towards them: fast after a sighting,
and slowly after a miss. The step depends on the time between images, not on their number, and the
targets bound the belief. So a fast camera is no surer than a slow one that sees the same.
"""

from __future__ import annotations

import math

import numpy as np

from swarm_consensus.inference.subjects.smoothing import ImageIntervals, share_of_new_image

SIGHTING_SCORE = 0.5
ABSENT_AFTER_S = 1.3
MISS_SCORE_PART = 0.3
MISS_LOG_ODDS = -3.5
SIGHTING_LOG_ODDS = 3.7

# The targets of a miss, of a doubtful box and of a sighting, at these parts of `sighting_score`.
_SCORE_PARTS = (MISS_SCORE_PART, 0.5, 1.0)
_TARGET_LOG_ODDS = (MISS_LOG_ODDS, 0.0, SIGHTING_LOG_ODDS)
# The log-odds of the default `confidence`, 0.9.
_SURE_LOG_ODDS = math.log(9.0)
# From even odds, one sighting gives at most 0.8, and sightings for 0.4 s give 0.9.
_RISE_S = 0.433
_RISE_INTERVAL_S_MAX = 0.2
# Up to even odds the belief rises faster, since a doubt must end `absent` without delay.
_DOUBT_S = 0.1
# One miss counts for at most this part of `absent_after`, so `absent` needs two or more.
_FALL_INTERVAL_PART_MAX = 0.51
# A belief has settled within this distance of the last image's target.
_SETTLED_LOG_ODDS = 0.5
# The number of time constants in which misses lead from `present` to `absent`.
_FALL_TIME_CONSTANTS = math.log(
    (_TARGET_LOG_ODDS[-1] - _TARGET_LOG_ODDS[0]) / (-_SURE_LOG_ODDS - _TARGET_LOG_ODDS[0])
)


def steady_belief(score: float, sighting_score: float) -> tuple[float, float]:
    """Return the log-likelihoods of absent and present, if every image has this best score."""
    return _log_likelihoods(_target_log_odds(score, sighting_score))


def _target_log_odds(score: float, sighting_score: float) -> float:
    return float(np.interp(score / sighting_score, _SCORE_PARTS, _TARGET_LOG_ODDS))


def _log_likelihoods(log_odds: float) -> tuple[float, float]:
    absent = -math.log1p(math.exp(log_odds))
    return absent, absent + log_odds


class PresenceFilter:
    """
    The belief of one camera on one subject.

    :ivar sighting_score: the score from which a box is a sure sighting.
    :ivar absent_after_s: how long the detector must miss an object before it is absent.
    """

    def __init__(
        self, sighting_score: float = SIGHTING_SCORE, absent_after_s: float = ABSENT_AFTER_S
    ) -> None:
        self.sighting_score = sighting_score
        self.absent_after_s = absent_after_s
        self._intervals = ImageIntervals()
        self._log_odds = 0.0
        self._target = 0.0

    def update(self, score: float, stamp_ns: int) -> tuple[float, float]:
        """Take the best score of an image; return the log-likelihoods of absent and present."""
        interval_s = self._intervals.since_previous_s(stamp_ns)
        if interval_s is None:
            # The place was not watched, so the earlier belief no longer holds.
            self._log_odds = 0.0
            interval_s = _RISE_INTERVAL_S_MAX
        if score >= self.sighting_score:
            self._log_odds = max(self._log_odds, 0.0)
        target = _target_log_odds(score, self.sighting_score)
        self._target = target
        if target > self._log_odds:
            interval_s = min(interval_s, _RISE_INTERVAL_S_MAX)
            if self._log_odds < 0.0:
                self._approach(min(target, 0.0), interval_s, _DOUBT_S)
            self._approach(target, interval_s, _RISE_S)
        else:
            interval_s = min(interval_s, _FALL_INTERVAL_PART_MAX * self.absent_after_s)
            self._approach(target, interval_s, self.absent_after_s / _FALL_TIME_CONSTANTS)
        return _log_likelihoods(self._log_odds)

    def skip(self, stamp_ns: int) -> None:
        """
        Record an image on which the model did not run, because it is like the last one.

        A settled belief drops the skipped time, so that one later outlier counts as one image. A
        belief that is still moving keeps it, so that `absent` is not delayed.
        """
        if abs(self._target - self._log_odds) <= _SETTLED_LOG_ODDS:
            self._intervals.since_previous_s(stamp_ns)

    def kind_of(self, score: float) -> int:
        """Return 0 for the score of a miss, 1 for that of a doubtful box, and 2 for a sighting."""
        return (score > MISS_SCORE_PART * self.sighting_score) + (score >= self.sighting_score)

    def _approach(self, target: float, interval_s: float, time_constant_s: float) -> None:
        share = share_of_new_image(interval_s, time_constant_s)
        self._log_odds += share * (target - self._log_odds)
