"""
Calibrates a detector on a video: fits its keys, and plays the scores to a subscriber.

The video is the camera of one robot. With `fusion: any`, the other cameras see nothing, because
one camera may be alone in seeing an object. With another fusion, they all see the video.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace

import numpy as np

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decisions.rule_names import ANY
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.transport.errors import KeysError
from swarm_consensus.inference.subjects.questions import answered_subjects
from swarm_consensus.operations.calibration.examples import CalibrationError, Indices, Note
from swarm_consensus.operations.calibration.presence import fit_to_video
from swarm_consensus.operations.calibration.scoring import SubjectScorer, TimedImage
from swarm_consensus.operations.calibration.subscriber import CameraScores, play_scores
from swarm_consensus.operations.calibration.target import (
    CalibrationTarget,
    ClassifierEntry,
    KeyValues,
)
from swarm_consensus.operations.calibration.visits import LabelledPeriod, TrueVisits, true_visits
from swarm_consensus.simulation.robot_settings import RobotSettings, settings_of


@value
class KeyTrial:
    """The answer that a subscriber holds at each moment, with some keys of the detector."""

    keys: KeyValues
    answers: Indices


@value
class VideoStudy:
    """The result for one entry of `inference`."""

    entry: ClassifierEntry
    camera: CameraScores
    visits: TrueVisits
    before: KeyTrial
    fitted: KeyTrial


class VideoRun:
    """
    The calibration of a subject's detectors on one video.

    :param images: yields the images from the start, each time that it is called.
    :raises CalibrationError: the robots cannot run with these settings.
    """

    def __init__(
        self,
        swarm: Swarm,
        target: CalibrationTarget,
        images: Callable[[], Iterable[TimedImage]],
        note: Note,
    ) -> None:
        self._robots = _virtual_robots(swarm)
        self._swarm = swarm
        self._target = target
        self._images = images
        self._note = note

    def study(self, entry: ClassifierEntry, periods: Sequence[LabelledPeriod]) -> VideoStudy:
        """Calibrate one entry; raises CalibrationError or ModelError."""
        policy = self._target.policy
        scorer = SubjectScorer(entry, policy.name, self._note)
        camera, end_s = scorer.watch(self._images(), self._target.robots[entry.robots[0]])
        visits = true_visits(periods, end_s)
        keys = fit_to_video(entry, camera, visits, policy.confidence, self._note)
        before = self._trial(entry, camera, visits, {key: entry.values[key] for key in keys})
        fitted = before if keys == before.keys else self._trial(entry, camera, visits, keys)
        return VideoStudy(entry, camera, visits, before, fitted)

    def _trial(
        self, entry: ClassifierEntry, camera: CameraScores, visits: TrueVisits, keys: KeyValues
    ) -> KeyTrial:
        target = self._target
        subject = entry.answered(target.policy.name)
        own = replace(
            camera, sighting_score=keys['sighting_score'], absent_after_s=keys['absent_after']
        )
        other = own
        if target.policy.fusion == ANY:
            other = replace(own, scores=np.zeros_like(own.scores))
        cameras = {
            robot.name: replace(other, robot=robot.name)
            for robot in self._swarm.robots
            for node in (*robot.inference, *robot.detections)
            if subject in answered_subjects(node.parameters)
        }
        cameras[own.robot] = own
        answers = play_scores(self._robots, subject, list(cameras.values()), visits.moments_s)
        return KeyTrial(keys, answers)


def _virtual_robots(swarm: Swarm) -> tuple[RobotSettings, ...]:
    """Return the robots without their missions and keys, which this computer may lack."""
    # At the level `agreed`, keys change the fault model.
    if all(values.get('level') != 'agreed' for values in swarm.subjects.values()):
        swarm = replace(swarm, keys_folder='')
    try:
        robots = settings_of(swarm, with_missions=False)
    except (ValueError, KeysError) as error:
        raise CalibrationError(f'{swarm.file.name}: {error}') from error
    # One series of scores stands for all cameras of a robot.
    return tuple(replace(robot, config=replace(robot.config, cameras=())) for robot in robots)
