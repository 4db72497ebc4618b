"""
Corrects the tracks that a robot shares, by people's answers and by looks that found nothing.

The map counts only detections, so neither would reach it otherwise. The tracker is not changed.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
import math

import numpy as np

from swarm_consensus.core.geometry.rigid import Floats
from swarm_consensus.features.objects.perception.labels import SCORE_MAX
from swarm_consensus.features.objects.perception.tracker import Tracks
from swarm_consensus.features.search.protocol.rows import LookResult, QuestionPhase, QuestionRow
from swarm_consensus.features.search.scouting.tracks import (
    track_numbers_at,
    track_probabilities,
    tracks_at,
)

# A look that finds nothing multiplies the odds that an object exists by this.
MISS_ODDS = 0.25
# The log-belief of a label that is ruled out.
RULED_OUT = math.log(1e-6)


class TrackCorrections:
    """
    The questions in force, and the tracks to which their answers apply.

    :param confidence: the probability from which a track is certain.
    """

    def __init__(self, confidence: float) -> None:
        self._confidence = confidence
        # The questions in force, by number; None until the first update.
        self._questions: dict[int, QuestionRow] | None = None
        # The answered question of each track that was at its place when the answer came.
        self._answer_by_track: dict[int, QuestionRow] = {}

    def update(self, questions: Sequence[QuestionRow], tracks: Tracks | None) -> None:
        """Take the questions in force, and bind new answers to the present tracks."""
        earlier = self._questions
        self._questions = {question.number: question for question in questions}
        # The answers in the first update are older than this boot, and so than its tracks.
        if earlier is None or tracks is None:
            return
        for question in questions:
            is_new = earlier.get(question.number) != question
            if is_new and question.phase is QuestionPhase.ANSWERED:
                for number in track_numbers_at(tracks, question.about):
                    self._answer_by_track[number] = question

    def corrected(self, tracks: Tracks) -> Tracks:
        """Return the tracks to share: with people's answers, and less likely after misses."""
        questions = [
            question
            for question in (self._questions or {}).values()
            if question.operator or question.count_views(LookResult.EMPTY)
        ]
        if not questions:
            return tracks
        numbers = tracks.numbers.tolist()
        self._answer_by_track = {
            each: self._answer_by_track[each] for each in numbers if each in self._answer_by_track
        }
        certain = track_probabilities(tracks) >= self._confidence
        odds_factors = np.ones(len(numbers))
        answered_labels: dict[int, str] = {}
        for question in questions:
            for index in tracks_at(tracks, question.about):
                is_answered = self._answer_by_track.get(numbers[index]) == question
                if question.answer:
                    if is_answered:
                        answered_labels[index] = question.answer
                # Any other certain track stays, since a real object may be put there later.
                elif is_answered or not certain[index]:
                    odds_factors[index] = _odds_factor(question)
        return _with_labels(_with_odds(tracks, odds_factors), answered_labels)


def _odds_factor(question: QuestionRow) -> float:
    """Return the factor for the odds of a track at a place where nothing was found."""
    if question.operator:
        return 0.0
    return MISS_ODDS ** question.count_views(LookResult.EMPTY)


def _with_odds(tracks: Tracks, factors: Floats) -> Tracks:
    """Multiply the odds that each track exists by its factor."""
    existence = factors * tracks.existence / (1.0 - (1.0 - factors) * tracks.existence)
    return replace(tracks, existence=existence)


def _with_labels(tracks: Tracks, label_by_index: Mapping[int, str]) -> Tracks:
    """Make some tracks certain to exist and to have a label, which the detector need not know."""
    labels = tuple(dict.fromkeys((*tracks.labels, *label_by_index.values())))
    new_labels = len(labels) - len(tracks.labels)
    log_beliefs = np.pad(tracks.log_beliefs, ((0, 0), (0, new_labels)), constant_values=RULED_OUT)
    existence = tracks.existence.copy()
    for index, label in label_by_index.items():
        existence[index] = SCORE_MAX
        log_beliefs[index] = RULED_OUT
        log_beliefs[index, labels.index(label)] = 0.0
    return replace(tracks, labels=labels, log_beliefs=log_beliefs, existence=existence)
