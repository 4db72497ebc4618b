"""Runs a detector on images as its node does, and gives the best score for one subject."""

from __future__ import annotations

from collections.abc import Callable, Iterable
import math

import numpy as np

from swarm_consensus.inference.camera_check import CameraCheck
from swarm_consensus.inference.detection.detector import Detector
from swarm_consensus.inference.dry_run import assumed_normalisation
from swarm_consensus.inference.errors import FrameError, InvalidOutputError, NonFiniteOutputError
from swarm_consensus.inference.images.stillness import Novelty
from swarm_consensus.inference.pixels import Pixels
from swarm_consensus.inference.spec import spec_from
from swarm_consensus.inference.subjects.questions import grouped, without_camera
from swarm_consensus.operations.calibration.examples import CalibrationError, Note
from swarm_consensus.operations.calibration.subscriber import CameraScores
from swarm_consensus.operations.calibration.target import ClassifierEntry
from swarm_consensus.operations.calibration.visits import clock_text

# The time of an image in s, and a function that decodes it and may raise FrameError.
TimedImage = tuple[float, Callable[[], Pixels]]

# The filter hardly depends on the rate, and the model is what takes the time.
RATE_MAX_HZ = 10.0


class SubjectScorer:
    """
    The detector of one entry.

    :raises ModelError: it cannot be loaded.
    """

    def __init__(self, entry: ClassifierEntry, subject: str, note: Note) -> None:
        self._entry = entry
        self._note = note
        names = {without_camera(name): name for name in grouped(entry.values['detect'])}
        self._subject = names[entry.answered(subject)]
        self._detector = Detector(spec_from({**entry.values, 'warm_up_runs': 1}))
        warnings = (assumed_normalisation(self._detector), *self._detector.info.warnings)
        for warning in filter(None, warnings):
            note(f'{entry.name}: {warning}')

    def score(self, pixels: Pixels) -> float:
        """Return the best score; raises FrameError, InvalidOutputError or NonFiniteOutputError."""
        self._detector.preprocessor.write(pixels)
        return self._detector.best_scores(self._detector.run())[self._subject]

    def watch(self, images: Iterable[TimedImage], robot: str) -> tuple[CameraScores, float]:
        """
        Return the scores that would reach a robot's filter, and the time of the last image.

        :raises CalibrationError: an image is invalid, or none can be used.
        """
        values = self._entry.values
        rate_hz = min(values['rate_max'] or math.inf, RATE_MAX_HZ)
        check = CameraCheck(needs_detail=True)
        scores: dict[float, float] = {}
        # Each interval of 1 / rate gives one image.
        interval = -1
        rejected = 0
        end_s = 0.0
        for time_s, decode in images:
            end_s = max(end_s, time_s)
            if round(time_s * rate_hz) <= interval:
                continue
            interval = round(time_s * rate_hz)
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
                'dark, covered, plain or repeated (`blind_camera`).'
            )
        if not scores:
            raise CalibrationError('none of the images can be used')
        camera = CameraScores(
            robot,
            np.array(list(scores)),
            np.array(list(scores.values())),
            values['sighting_score'],
            values['absent_after'],
        )
        return camera, end_s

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
