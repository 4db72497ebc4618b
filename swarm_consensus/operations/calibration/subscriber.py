"""
What a program gets on a subject with `detect`, given the scores of each camera's detector.

`play_scores` runs the robots' own code on virtual time, from the score to the subscriber.
`time_figures` compares any series of answers with the truth. Both series have ABSENT, PRESENT or
NEITHER for each of some evenly spaced moments. Nothing here needs ROS.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial

import numpy as np

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.beliefs.robot_cameras import CAMERA_MARK
from swarm_consensus.core.decide.fusion.rules import Floats
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.decide.values.zones import PRESENCE_LABELS
from swarm_consensus.inference.subjects.presence import (
    ABSENT_AFTER_S,
    SIGHTING_SCORE,
    PresenceFilter,
)
from swarm_consensus.operations.calibration.examples import Indices, Mask
from swarm_consensus.simulation.in_process import BootSettings, InProcessSwarm
from swarm_consensus.simulation.subscribers import Subscribers

ABSENT = PRESENCE_LABELS.index('absent')
PRESENT = PRESENCE_LABELS.index('present')
# There is no answer; or, in the truth, the moment is not scored.
NEITHER = -1

# The time from an image to its belief.
MODEL_S = 0.1
# The robots find each other and a leader before the first image.
BOOT_S = 5.0


@value
class CameraScores:
    """
    The best score in each image of one robot's camera, and the keys of its detector.

    :param times_s: when each image was taken; ascending, from 0.
    :param name: that of its entry, if the robot has several cameras on the subject.
    """

    robot: str
    times_s: Floats
    scores: Floats
    sighting_score: float = SIGHTING_SCORE
    absent_after_s: float = ABSENT_AFTER_S
    name: str = ''

    def beliefs(self) -> Iterator[tuple[float, float]]:
        """Yield the log-likelihoods of absent and present after each image."""
        presence = PresenceFilter(self.sighting_score, self.absent_after_s)
        for time_s, score in zip(self.times_s.tolist(), self.scores.tolist(), strict=True):
            yield presence.update(score, round(time_s * SECOND))


@value
class TimeFigures:
    """
    How a series of answers compares with the truth. Shares are from 0 to 1.

    :param right: share of the scored time; `wrong` and `unanswered` are the rest of it.
    :param false_absent: share of the time with an object in which the answer is `absent`.
    :param false_all_clears_s: the length of each stretch of that time.
    :param changes: from one answer to the other, with or without a wait between them.
    """

    right: float
    wrong: float
    unanswered: float
    false_absent: float
    false_all_clears_s: tuple[float, ...]
    changes: int


def play_scores(
    robots: Sequence[BootSettings],
    subject: str,
    cameras: Sequence[CameraScores],
    moments_s: Floats,
    *,
    model_s: float = MODEL_S,
    seed: int = 1,
) -> Indices:
    """
    Return the answer that a program on the first robot holds at each moment.

    Like the programs of the manual, it acts only on DECIDED. The radio loses nothing.

    :param robots: from `settings_of`.
    :param moments_s: ascending, on the clock of the cameras.
    """
    swarm = InProcessSwarm(robots, seed, slot_ns=MILLISECOND)
    subscribers = Subscribers(swarm.world)

    def world_ns(time_s: float) -> int:
        return round((BOOT_S + time_s) * SECOND)

    for camera in cameras:
        source = f'{subject}{CAMERA_MARK}{camera.name}' if camera.name else subject
        for time_s, belief in zip(camera.times_s, camera.beliefs(), strict=True):
            seen = BeliefSeen(source, 0, belief, round(model_s * SECOND))
            swarm.world.at(world_ns(time_s + model_s), partial(swarm.put, camera.robot, seen))
    answers = np.full(len(moments_s), NEITHER, np.intp)
    for index, moment_s in enumerate(moments_s):
        swarm.world.run(world_ns(moment_s))
        decision = subscribers.answer(swarm.robots[0], subject)
        if decision is not None and decision.status is Status.DECIDED:
            answers[index] = PRESENCE_LABELS.index(decision.choice)
    return answers


def stretches(mask: Mask) -> Indices:
    """Return the first index of each run of True, and the index after it; shape (runs, 2)."""
    return np.flatnonzero(np.diff(mask, prepend=False, append=False)).reshape(-1, 2)


def time_figures(answers: Indices, truth: Indices, step_s: float) -> TimeFigures:
    """Compare answers with the truth, at moments that are `step_s` apart."""
    is_scored = truth != NEITHER
    is_answered = answers != NEITHER
    is_false_absent = (truth == PRESENT) & (answers == ABSENT)
    return TimeFigures(
        right=_share(answers == truth, is_scored),
        wrong=_share(is_answered & (answers != truth), is_scored),
        unanswered=_share(~is_answered, is_scored),
        false_absent=_share(is_false_absent, truth == PRESENT),
        false_all_clears_s=tuple((np.diff(stretches(is_false_absent))[:, 0] * step_s).tolist()),
        changes=int(np.count_nonzero(np.diff(answers[is_answered]))),
    )


def _share(holds: Mask, among: Mask) -> float:
    return float(holds[among].mean()) if among.any() else 0.0
