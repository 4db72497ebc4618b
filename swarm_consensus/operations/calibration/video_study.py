"""
Calibrates a detector on a video: fits its keys, and plays the scores to a subscriber.

The video is the camera of one robot. With `fusion: any`, the other cameras see nothing, because
one camera may be alone in seeing an object. With another fusion, they all see the video.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.robot_cameras import CAMERA_MARK
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.radio.wire.errors import KeysError
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.inference.subjects.questions import grouped
from swarm_consensus.operations.calibration.examples import CalibrationError, Indices, Note
from swarm_consensus.operations.calibration.presence import fit_to_video
from swarm_consensus.operations.calibration.subscriber import CameraScores, play_scores
from swarm_consensus.operations.calibration.target import (
    CalibrationTarget,
    ClassifierEntry,
    KeyValues,
)
from swarm_consensus.operations.calibration.visits import (
    LabelledPeriod,
    ScoreSeries,
    TrueVisits,
    true_visits,
)
from swarm_consensus.simulation.robot_settings import RobotSettings, settings_of


@value
class KeyTrial:
    """The answer that a subscriber holds at each moment, with some keys of the detector."""

    keys: KeyValues
    answers: Indices


@value
class VideoStudy:
    """The result for one entry of `inference` or `detections`."""

    entry: ClassifierEntry
    camera: CameraScores
    visits: TrueVisits
    before: KeyTrial
    fitted: KeyTrial


class VideoRun:
    """
    The calibration of a subject's detectors on one video.

    :raises CalibrationError: the robots cannot run with these settings.
    """

    def __init__(
        self, swarm: Swarm, target: CalibrationTarget, periods: Sequence[LabelledPeriod], note: Note
    ) -> None:
        self._swarm = swarm
        self._robots = virtual_robots(swarm)
        self._target = target
        self._periods = periods
        self._note = note

    def study(self, entry: ClassifierEntry, series: ScoreSeries) -> VideoStudy:
        """Calibrate one entry; raise CalibrationError if the periods do not fit the series."""
        policy = self._target.policy
        subject, _, name = entry.answered(policy.name).partition(CAMERA_MARK)
        robot = self._target.robots[entry.robots[0]]
        camera = CameraScores(robot, series.times_s, series.scores, name=name)
        visits = true_visits(self._periods, series.end_s)
        keys = fit_to_video(entry, camera, visits, policy.confidence, self._note)
        before = self._trial(subject, camera, visits, {key: entry.values[key] for key in keys})
        fitted = before if keys == before.keys else self._trial(subject, camera, visits, keys)
        return VideoStudy(entry, camera, visits, before, fitted)

    def _trial(
        self, subject: str, camera: CameraScores, visits: TrueVisits, keys: KeyValues
    ) -> KeyTrial:
        own = replace(
            camera, sighting_score=keys['sighting_score'], absent_after_s=keys['absent_after']
        )
        other = own
        if self._target.policy.fusion == ANY:
            other = replace(own, scores=np.zeros_like(own.scores))
        cameras = [
            own
            if (robot, name) == (own.robot, own.name)
            else replace(other, robot=robot, name=name)
            for robot, name in _cameras(self._swarm, subject)
        ]
        return KeyTrial(keys, play_scores(self._robots, subject, cameras, visits.moments_s))


def _cameras(swarm: Swarm, subject: str) -> Iterator[tuple[str, str]]:
    """Yield the robot and the name of each camera on a subject; see `CameraScores`."""
    for robot in swarm.robots:
        detectors = (*robot.inference, *robot.detections)
        sources = [x for node in detectors for x in grouped(node.parameters.get('detect', ()))]
        # `absent` needs the topics too, such as a bumper.
        sources += [node.parameters.get('source', '') for node in robot.measurements]
        for source in sources:
            own_subject, _, name = source.partition(CAMERA_MARK)
            if own_subject == subject:
                yield robot.name, name


def virtual_robots(swarm: Swarm) -> tuple[RobotSettings, ...]:
    """Return the robots without their missions and keys, which this computer may lack."""
    # At the level `agreed`, keys change the fault model.
    if all(values.get('level') != 'agreed' for values in swarm.subjects.values()):
        swarm = replace(swarm, keys_folder='')
    try:
        return settings_of(swarm, with_missions=False)
    except (ValueError, KeysError) as error:
        raise CalibrationError(f'{swarm.file.name}: {error}') from error
