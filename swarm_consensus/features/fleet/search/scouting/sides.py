"""Collects this robot's scores at the places of questions, by the side from which it saw them."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Mapping, Sequence
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.fleet.search.protocol import scores as wire
from swarm_consensus.features.fleet.search.protocol.rows import SAME_M, QuestionRow
from swarm_consensus.features.fleet.search.scouting import visibility
from swarm_consensus.features.mapping.objects.perception.detections import Detections
from swarm_consensus.features.mapping.objects.perception.evidence import IMAGES_MAX

# A new question also gets this many earlier images, which include those that caused it.
EARLIER_IMAGES = 100
# Scores are sent again when one has changed by this much, so that a still robot falls silent.
CHANGE_MIN = 0.1


class _SideMeans:
    """
    The mean scores at one place.

    :ivar is_due: whether they differ notably from the last `report`.
    """

    def __init__(self) -> None:
        self.is_due = False
        self._images = np.zeros(wire.SIDES)
        self._means: dict[str, Floats] = {}
        self._reported: dict[str, Floats] = {}

    def add(self, side: int, scores: Mapping[str, float]) -> None:
        """Count an image; `scores` is empty if it has no detection at the place."""
        self.is_due |= not self._images[side]
        self._images[side] = min(self._images[side] + 1.0, IMAGES_MAX)
        for label in scores:
            if label not in self._means and len(label.encode()) <= wire.LABEL_BYTES_MAX:
                self._means[label] = np.zeros(wire.SIDES)
                self._reported[label] = np.zeros(wire.SIDES)
        for label, means in self._means.items():
            means[side] += (scores.get(label, 0.0) - means[side]) / self._images[side]
            self.is_due |= bool(abs(means[side] - self._reported[label][side]) >= CHANGE_MIN)

    def report(self, number: int) -> wire.QuestionScores:
        """Return the scores of the best labels."""
        self.is_due = False
        self._reported = {label: means.copy() for label, means in self._means.items()}
        best = sorted(self._means, key=lambda label: -self._means[label].sum())
        labels = []
        for label in best[: wire.LABELS_PER_QUESTION]:
            percent = np.rint(wire.PERCENT * self._means[label]).astype(np.uint8)
            labels.append(wire.LabelScores(label, percent.tobytes()))
        sides = np.flatnonzero(self._images).tolist()
        return wire.QuestionScores(number, tuple(sides), tuple(labels))


class SideScores:
    """This robot's scores for the questions in force that no person has answered."""

    def __init__(self) -> None:
        self._images: deque[Detections] = deque(maxlen=EARLIER_IMAGES)
        self._questions: Sequence[QuestionRow] = ()
        self._by_question: dict[int, _SideMeans] = {}

    def see(self, image: Detections) -> None:
        """Count an image for each question whose place it shows."""
        # Some drivers use another scale, and such scores cannot be pooled.
        if all(0.0 <= score <= 1.0 for each in image.scores for score in each.values()):
            self._images.append(image)
            self._count(image, self._questions)

    def update(self, questions: Sequence[QuestionRow]) -> None:
        """Store the current questions, and score new ones on the recent images."""
        self._questions = [each for each in questions if not each.operator]
        earlier = self._by_question
        self._by_question = {
            each.number: earlier.get(each.number) or _SideMeans() for each in self._questions
        }
        if new := [each for each in self._questions if each.number not in earlier]:
            for image in self._images:
                self._count(image, new)

    def due_pages(self) -> Iterator[wire.ScorePage]:
        """Yield the pages that have changed; a full one has the newest questions."""
        for page in range(wire.PAGES):
            numbers = [number for number in self._by_question if number % wire.PAGES == page]
            numbers = numbers[-wire.QUESTIONS_PER_PAGE :]
            if any(self._by_question[number].is_due for number in numbers):
                reports = [self._by_question[number].report(number) for number in numbers]
                yield wire.ScorePage(page, tuple(each for each in reports if each.sides))

    def _count(self, image: Detections, questions: Sequence[QuestionRow]) -> None:
        view = image.view
        if view is None or not questions:
            return
        places = np.array([each.about.position for each in questions])
        for index in np.flatnonzero(view.contains(places)).tolist():
            place = places[index]
            distances_m = np.linalg.norm(image.positions - place, axis=1)
            scores: Mapping[str, float] = {}
            if (distances_m <= SAME_M).any():
                scores = image.scores[int(distances_m.argmin())]
            elif view.hidden(place[None], image.positions, image.sizes[:, :2].mean(axis=1)).any():
                continue
            _, (bearing,) = visibility.polar(place[:2], view.position[None, :2])
            side = math.floor(bearing / math.tau * wire.SIDES) % wire.SIDES
            self._by_question[questions[index].number].add(side, scores)
