"""Runs a detector on images as its node does, and gives the best score for one subject."""

from __future__ import annotations

from collections.abc import Callable, Iterable

import numpy as np

from swarm_consensus.inference.camera_check import CameraCheck
from swarm_consensus.inference.detection.detector import Detector
from swarm_consensus.inference.errors import FrameError, InvalidOutputError, NonFiniteOutputError
from swarm_consensus.inference.images.stillness import Novelty
from swarm_consensus.inference.pixels import Pixels
from swarm_consensus.inference.spec import spec_from
from swarm_consensus.operations.calibration.examples import CalibrationError, Note
from swarm_consensus.operations.calibration.target import ClassifierEntry
from swarm_consensus.operations.calibration.visits import ScoreSeries, clock_text, due_images

# The time of an image in s, and a function that decodes it and may raise FrameError.
TimedImage = tuple[float, Callable[[], Pixels]]


class SubjectScorer:
    """
    The detector of one entry.

    :raises ModelError: it cannot be loaded.
    """

    def __init__(self, entry: ClassifierEntry, subject: str, note: Note) -> None:
        self._entry = entry
        self._note = note
        self._subject = entry.answered(subject)
        self._detector = Detector(spec_from({**entry.values, 'warm_up_runs': 1}))
        for warning in self._detector.info.warnings:
            note(f'{entry.name}: {warning}')

    def score(self, pixels: Pixels) -> float:
        """Return the best score; raises FrameError, InvalidOutputError or NonFiniteOutputError."""
        self._detector.preprocessor.write(pixels)
        return self._detector.best_scores(self._detector.run())[self._subject]

    def watch(self, images: Iterable[TimedImage]) -> ScoreSeries:
        """Score a camera's images; raise CalibrationError if one is invalid, or none is usable."""
        check = CameraCheck(needs_detail=True)
        scores: dict[float, float] = {}
        rejected = 0
        time_s = 0.0
        for time_s, decode in due_images(images, self._entry.values['rate_max']):
            try:
                score = self._checked_score(decode(), time_s, check)
            except (FrameError, InvalidOutputError, NonFiniteOutputError) as error:
                raise CalibrationError(f'the image at {clock_text(time_s)}: {error}') from error
            if score is None:
                rejected += 1
            else:
                scores[time_s] = score
        if rejected:
            self._note(
                f'{rejected} of {rejected + len(scores)} images give no evidence, as they are '
                'dark, covered, plain, garbled or repeated (`blind_camera`).'
            )
        if not scores:
            raise CalibrationError('none of the images can be used')
        return ScoreSeries(np.array(list(scores)), np.array(list(scores.values())), time_s)

    def _checked_score(self, pixels: Pixels, time_s: float, check: CameraCheck) -> float | None:
        """Return the score, or None if the node would make no belief of this image."""
        values = self._entry.values
        if values['blind_camera'] == 'ignore':
            return self.score(pixels)
        is_blind = check.check(pixels, time_s) is not None
        if check.is_repeat or (is_blind and values['blind_camera'] == 'drop'):
            return None
        score = self.score(pixels)
        is_blind |= check.novelty is Novelty.TEXT_ONLY
        return None if is_blind and score < values['sighting_score'] else score
