"""
Corrects a robot's shared tracks and its map by the questions. The tracker is not changed.

Tracks decide which objects are on the map. A pooled probability goes onto the map itself, since the
map would count it once for each robot's track.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.fleet.search.protocol.rows import (
    SAME_M,
    LookResult,
    QuestionRow,
    SeenObject,
)
from swarm_consensus.features.fleet.search.protocol.scores import ScorePage
from swarm_consensus.features.fleet.search.scouting.pooling import PooledLabel, pooled_labels
from swarm_consensus.features.fleet.search.scouting.tracks import (
    MOVING_PROBABILITY,
    track_numbers_at,
    track_probabilities,
    tracks_at,
)
from swarm_consensus.features.mapping.objects.map.matching import LikelyObjects
from swarm_consensus.features.mapping.objects.perception.labels import SCORE_MAX
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks
from swarm_consensus.features.mapping.objects.runtime.labels import object_name
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing

# A look that finds nothing multiplies the odds that an object exists by this.
MISS_ODDS = 0.25
# The log-belief of a label that is ruled out.
RULED_OUT = math.log(1e-6)
# The map takes a track from this probability, and makes at most POOLED_MIN of any number of them.
SHARED_EXISTENCE = 0.5
POOLED_MIN = 0.75


class MapCorrections:
    """
    Applies people's answers, pooled scores, and looks that found nothing.

    :param confidence: the probability from which a track is certain.
    """

    def __init__(self, sharing: MapSharing, confidence: float) -> None:
        self._sharing = sharing
        self._confidence = confidence
        # The questions in force, by number; None until the first update.
        self._questions: dict[int, QuestionRow] | None = None
        self._pages: Sequence[ScorePage] = ()
        self._correlation = 0.0
        self._pooled: dict[int, PooledLabel] = {}
        # The answered question of each track that was at its place when the answer came.
        self._answer_by_track: dict[int, QuestionRow] = {}
        # The ID of the object that had each answer last, by the number of the question.
        self._object_by_question: dict[int, int] = {}

    def update(self, questions: Sequence[QuestionRow], pages: Sequence[ScorePage]) -> None:
        """Store the current questions and all robots' scores, and bind new answers to tracks."""
        earlier = self._questions
        self._questions = {question.number: question for question in questions}
        # Without a subject the map only assumes a correlation, and pooling can estimate it.
        correlation = self._sharing.map.correlation if self._sharing.labels.has_subject else 0.0
        if self._questions == earlier and pages == self._pages and correlation == self._correlation:
            return
        self._correlation = correlation
        self._pages = pages
        self._pooled = pooled_labels(pages, self._questions.keys(), correlation)
        self._sharing.amend = self._corrected_tracks
        self._sharing.map.revise_with(self._revised_objects)
        # The answers in the first update are older than this boot, and so than its tracks.
        if earlier is None or self._sharing.latest is None:
            return
        tracks, _ = self._sharing.latest
        for question in questions:
            if question.operator and earlier.get(question.number) != question:
                for number in track_numbers_at(tracks, question.about):
                    self._answer_by_track[number] = question

    def pooled_probability(self, question: QuestionRow) -> float:
        """Return the probability of the likeliest label by the pooled scores; 0 without any."""
        pooled = self._pooled.get(question.number)
        return 0.0 if pooled is None or question.operator else pooled.probability

    def _is_other_object(self, question: QuestionRow, label: str, probability: float) -> bool:
        """Return whether a label is certain, and is one that the answered object never had."""
        is_new_label = label not in (question.answer, question.about.label)
        return is_new_label and probability >= self._confidence

    # -- tracks ------------------------------------------------------------------------------------

    def _corrected_tracks(self, tracks: Tracks) -> Tracks:
        """Return the tracks to share."""
        if not self._questions:
            return tracks
        numbers = tracks.numbers.tolist()
        self._answer_by_track = {
            each: self._answer_by_track[each] for each in numbers if each in self._answer_by_track
        }
        certain = track_probabilities(tracks) >= self._confidence
        odds_factors = np.ones(len(numbers))
        existence_min = np.zeros(len(numbers))
        answered_labels: dict[int, str] = {}
        for question in self._questions.values():
            if question.answer:
                for index in self._answered_tracks(question, tracks):
                    answered_labels[index] = question.answer
            elif self.pooled_probability(question) >= POOLED_MIN:
                # The pooled scores already include the misses.
                existence_min[tracks_at(tracks, question.about)] = SHARED_EXISTENCE
            elif question.operator or question.count_views(LookResult.EMPTY):
                for index in tracks_at(tracks, question.about):
                    is_answered = self._answer_by_track.get(numbers[index]) == question
                    # Any other certain track stays, since a real object may be put there later.
                    if is_answered or not certain[index]:
                        odds_factors[index] = _odds_factor(question)
        tracks = replace(tracks, existence=np.maximum(tracks.existence, existence_min))
        tracks = _with_odds(tracks, odds_factors)
        return _with_labels(tracks, answered_labels) if answered_labels else tracks

    def _answered_tracks(self, question: QuestionRow, tracks: Tracks) -> Iterator[int]:
        """Yield the indices of the tracks that got an answer, and of later ones at its place."""
        for number, answered in self._answer_by_track.items():
            if answered == question:
                yield int(np.argmax(tracks.numbers == number))
        for index in tracks_at(tracks, question.about):
            best = tracks.log_beliefs[index].argmax()
            probability = tracks.existence[index] * math.exp(tracks.log_beliefs[index, best])
            is_other = self._is_other_object(question, tracks.labels[best], probability)
            if tracks.moving[index] < MOVING_PROBABILITY and not is_other:
                yield index

    # -- the map -----------------------------------------------------------------------------------

    def _revised_objects(self, objects: LikelyObjects) -> LikelyObjects:
        """Return the map with pooled probabilities and answers, and tell its labels the answers."""
        questions = (self._questions or {}).values()
        probabilities = objects.existence * objects.beliefs.max(axis=1)
        raised: dict[int, tuple[str, float]] = {}
        for question in questions:
            if self.pooled_probability(question) < POOLED_MIN:
                continue
            pooled = self._pooled[question.number]
            index = _object_at(objects, question.about)
            # With another label on the map, the scores may be those of an earlier object.
            if index is not None and objects.label(index) == pooled.label:
                raised[index] = pooled
        answered = [question for question in questions if question.answer]
        by_name = _indices_by_name(objects) if answered else {}
        answers = {}
        followed = {}
        # A newer answer about the same object overrides an older one.
        for question in sorted(answered, key=lambda each: each.changed_ms):
            index = self._answered_object(question, objects, by_name)
            if index is None:
                continue
            if not self._is_other_object(question, objects.label(index), probabilities[index]):
                raised[index] = question.answer, SCORE_MAX
                answers[objects.identities[index].id] = question.answer
                followed[question.number] = objects.identities[index].id
        self._object_by_question = followed
        self._sharing.labels.answers = answers
        return _with_probabilities(objects, raised) if raised else objects

    def _answered_object(
        self, question: QuestionRow, objects: LikelyObjects, by_name: Mapping[str, int]
    ) -> int | None:
        """Return the index of an answer's object, which may have moved or got a new ID."""
        index = None
        if followed := self._object_by_question.get(question.number):
            index = by_name.get(object_name(followed))
        if index is None:
            index = _object_at(objects, question.about)
        if index is None:
            index = by_name.get(question.about.id)
        return index


def _indices_by_name(objects: LikelyObjects) -> dict[str, int]:
    """Return the index of each object, by its name and by its aliases."""
    return {
        object_name(number): index
        for index, identity in enumerate(objects.identities)
        for number in (identity.id, *identity.aliases)
    }


def _object_at(objects: LikelyObjects, about: SeenObject) -> int | None:
    """Return the index of the nearest stationary object at a place, or None."""
    distances_m = np.linalg.norm(objects.positions - about.position, axis=1)
    distances_m[objects.velocities.any(axis=1)] = np.inf
    return int(distances_m.argmin()) if (distances_m <= SAME_M).any() else None


def _with_probabilities(
    objects: LikelyObjects, raised: Mapping[int, tuple[str, float]]
) -> LikelyObjects:
    """Give some objects a label with at least a probability; the alternatives share the rest."""
    labels = sorted({*objects.labels, *(label for label, _ in raised.values())})
    columns = [*map(labels.index, objects.labels), len(labels)]
    beliefs = np.zeros((len(objects), len(labels) + 1))
    beliefs[:, columns] = objects.beliefs
    existence = objects.existence.copy()
    for index, (label, probability) in raised.items():
        column = labels.index(label)
        scores = existence[index] * beliefs[index]
        if probability > scores[column]:
            scores *= (1.0 - probability) / (1.0 - scores[column])
            scores[column] = probability
            existence[index] = scores.sum()
            beliefs[index] = scores / scores.sum()
    return replace(objects, labels=tuple(labels), beliefs=beliefs, existence=existence)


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
