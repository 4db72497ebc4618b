"""Turns photographs into examples: each robot's model gets its own view of each thing."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import compress, islice
from pathlib import Path

import numpy as np

from swarm_consensus.core.decide.fusion.rules import Floats
from swarm_consensus.inference.camera_check import CameraCheck
from swarm_consensus.inference.compressed import decode_file
from swarm_consensus.inference.errors import FrameError, InvalidOutputError, NonFiniteOutputError
from swarm_consensus.inference.labels import abridged
from swarm_consensus.inference.model import LoadedModel
from swarm_consensus.inference.pixels import Pixels, pixels_of
from swarm_consensus.operations.calibration.examples import (
    UNKNOWN,
    CalibrationError,
    Examples,
    Note,
    random_split,
)
from swarm_consensus.operations.calibration.image_files import PhotographedThing
from swarm_consensus.operations.calibration.preprocessing import (
    better_preprocessing,
    load_classifier,
    logits_of,
)
from swarm_consensus.operations.calibration.scoring import SubjectScorer
from swarm_consensus.operations.calibration.target import (
    CalibrationTarget,
    ClassifierEntry,
    KeyValues,
)

# Yields the things, and shows the progress under a title.
ShowProgress = Callable[[Sequence[PhotographedThing], str], Iterable[PhotographedThing]]
# Returns the logits of an image; raises the errors of `logits_of`.
_Model = Callable[[Pixels], Floats]

# Phones exceed `image_pixels_max`, which protects a robot from the network.
PIXELS_MAX = 2**27
# The range of a crop's side, as a share of the image's.
CROP_SIDES = (0.7, 0.9)
TRIAL_THINGS_MAX = 120


class PhotographRun:
    """
    One run of the classifiers over a set of things.

    :ivar corrections: for each classifier, the changes to its pre-processing that the run used.
    :ivar target: after `examples`, it has the labels of the models with `select`.
    :raises CalibrationError: the subject has no classifier.
    """

    def __init__(
        self,
        target: CalibrationTarget,
        random: np.random.Generator,
        note: Note,
        progress: ShowProgress,
    ) -> None:
        if not target.classifiers:
            raise CalibrationError(
                f'no entry of `inference` classifies "{target.policy.name}"; add one, or give '
                'recorded beliefs'
            )
        self.corrections: list[KeyValues] = []
        self.target = target
        self._random = random
        self._note = note
        self._progress = progress
        self._detects = target.detects
        dropping = ('drop', 'report') if self._detects else ('drop',)
        self._drops_blind = all(
            entry.values['blind_camera'] in dropping for entry in target.classifiers
        )
        self._skipped: dict[Path, str] = {}
        self._cropped = 0

    def examples(self, things: Sequence[PhotographedThing]) -> Examples:
        """Run the models; raise CalibrationError or ModelError if they or all images fail."""
        is_fitting = random_split(len(things), self._random)
        models: dict[int, _Model] = {}
        entries = []
        width = len(self.target.policy.labels)
        for entry in self.target.classifiers:
            if self._detects:
                models |= dict.fromkeys(entry.robots, self._detector(entry))
                entries.append(entry)
            else:
                model = self._checked_model(entry, list(compress(things, is_fitting)))
                models |= dict.fromkeys(entry.robots, partial(logits_of, model))
                entries.append(entry.with_values({'labels': model.spec.labels}))
                width = max(width, len(model.spec.labels))
        self.target = replace(self.target, classifiers=tuple(entries))
        views = 1 if self.target.is_single_look else len(models)
        robots = np.array([self._random.permutation(list(models))[:views] for _ in things])
        logits = np.zeros((*robots.shape, width))
        is_usable = np.zeros(len(things), bool)
        for index, thing in enumerate(self._progress(things, 'running the model')):
            rows = self._logits(thing, [models[robot] for robot in robots[index].tolist()])
            for view, row in enumerate(rows):
                logits[index, view, : len(row)] = row
            is_usable[index] = bool(rows)
        self._report(views)
        if not is_usable.any():
            raise CalibrationError('none of the images can be used')
        truth = np.array([thing.truth for thing in things])
        return Examples(logits, robots, truth, is_fitting).subset(is_usable)

    def _detector(self, entry: ClassifierEntry) -> _Model:
        scorer = SubjectScorer(entry, self.target.policy.name, self._note)
        self.corrections.append({})
        return lambda pixels: np.full(len(self.target.policy.labels), scorer.score(pixels))

    def _checked_model(
        self, entry: ClassifierEntry, fitting: Sequence[PhotographedThing]
    ) -> LoadedModel:
        model = load_classifier(entry, {})
        if not model.spec.input.is_picture:
            raise CalibrationError(f'{entry.name} takes no images; give recorded beliefs')
        for warning in model.info.warnings:
            self._note(f'{entry.name}: {warning}')
        known = [thing for thing in fitting if thing.truth != UNKNOWN]
        sample = [known[index] for index in self._random.permutation(len(known))[:TRIAL_THINGS_MAX]]
        images = (
            (pixels, thing.truth)
            for thing in self._progress(sample, 'checking the pre-processing')
            for pixels in islice(self._images(thing), 1)
        )
        changes = better_preprocessing(entry, model, images, self._note)
        self.corrections.append(changes)
        return load_classifier(entry, changes)

    def _images(self, thing: PhotographedThing) -> Iterator[Pixels]:
        """Yield the usable images of a thing in random order."""
        for index in self._random.permutation(len(thing.files)):
            file = thing.files[index]
            try:
                pixels = decode_file(file.read_bytes(), PIXELS_MAX)
            except FrameError:
                self._skipped[file] = 'they are damaged, too large or in another format'
                continue
            if self._drops_blind and CameraCheck(needs_detail=self._detects).check(pixels, 0.0):
                setting = 'blind_camera' if self._detects else 'blind_camera: drop'
                self._skipped[file] = f'`{setting}` rejects them'
                continue
            yield pixels

    def _logits(self, thing: PhotographedThing, models: Sequence[_Model]) -> list[Floats]:
        """Return the logits of each model's view, or [] if the thing has no usable image."""
        images = list(islice(self._images(thing), len(models)))
        if not images:
            return []
        self._cropped += len(images) < len(models)
        rows = []
        for model, view in zip(models, self._random.permutation(len(models)), strict=True):
            pixels = images[view % len(images)]
            # A crop may cut off the object that makes an image `present`.
            if view >= len(images) and not self._detects:
                pixels = self._crop(pixels)
            try:
                rows.append(model(pixels))
            except (FrameError, InvalidOutputError, NonFiniteOutputError) as error:
                raise CalibrationError(f'{thing.files[0]}: {error}') from error
        return rows

    def _crop(self, pixels: Pixels) -> Pixels:
        geometry = pixels.geometry
        side = self._random.uniform(*CROP_SIDES)
        height = round(geometry.height * side)
        width = round(geometry.width * side)
        top = self._random.integers(geometry.height - height + 1)
        left = self._random.integers(geometry.width - width + 1)
        image = pixels.rows()
        return pixels_of(image[top : top + height, left : left + width], geometry.color)

    def _report(self, robots: int) -> None:
        for reason in sorted(set(self._skipped.values())):
            names = [file.name for file, why in self._skipped.items() if why == reason]
            self._note(f'Skipped, as {reason}: {abridged(names)}')
        if self._cropped and self._detects:
            self._note(
                f'{self._cropped} things have fewer than {robots} images, so several robots got '
                'the same image. Real viewpoints differ more.'
            )
        elif self._cropped:
            self._note(
                f'{self._cropped} things have fewer than {robots} images, so their other views '
                'were made by cropping. All figures hold for such crops; real viewpoints differ '
                'more.'
            )
