"""The live part of the demo passes only if the decision follows, stays and expires."""

from __future__ import annotations

from collections import Counter

from msgspec.structs import replace
import numpy as np
import pytest

from swarm_consensus.core.decide.values.types import Decision, Level, Status, no_answer
from swarm_consensus.examples.demo.live import SUBJECT, LiveOutcome, LivePart
from swarm_consensus.examples.demo.views import Image, scene_of
from swarm_consensus.inference.camera_check import CameraCheck
from swarm_consensus.inference.pixels import pixels_of
from swarm_consensus.inference.spec import Color

SIGNS = {'gray': scene_of(np.full((8, 8), 0.4)), 'bright': scene_of(np.full((8, 8), 0.8))}
UNDECIDED = no_answer(SUBJECT, Level.COMMITTED, Status.UNDECIDED, 'no evidence')


class Robots:
    """A LiveSwarm on virtual time whose robots answer each image; `slow` has the defect."""

    def __init__(self, defect: str = '') -> None:
        self.now_s = 0.0
        self.images: Counter[str] = Counter()
        self._defect = defect
        self._answers: list[tuple[str, Decision]] = []

    def show_live(self, robot: str, picture: Image) -> None:
        self.images[robot] += 1
        defect = self._defect if robot == 'slow' else ''
        if CameraCheck().check(pixels_of(picture, Color.GRAY), self.now_s):
            answer = UNDECIDED if defect == 'never expires' else replace(UNDECIDED, revision=2)
        else:
            index = int(picture.mean() > 150 and defect != 'stuck')
            revision = self.images[robot] if defect == 'flips' else index + 1
            status = Status.LOW_CONFIDENCE if defect == 'unsure' else Status.DECIDED
            answer = replace(UNDECIDED, status=status, choice=[*SIGNS][index], revision=revision)
        self._answers.append((robot, answer))

    def take_live_answers(self) -> list[tuple[str, Decision]]:
        answers = self._answers
        self._answers = []
        return answers

    def sleep(self, seconds: float) -> None:
        self.now_s += seconds

    def run(self) -> LiveOutcome:
        random = np.random.default_rng(1)
        part = LivePart(
            self, ('fast', 'slow'), random, print, clock=lambda: self.now_s, sleep=self.sleep
        )
        return part.run(SIGNS, hold_s=2.5)


def test_live_part_runs_cameras_at_their_rates_and_times_the_last_robot() -> None:
    robots = Robots()
    outcome = robots.run()
    assert outcome.faults == []
    assert (outcome.followed_s[1], outcome.expired_s) == pytest.approx((0.5, 0.5), abs=0.03)
    assert robots.images == pytest.approx({'fast': 15 * robots.now_s, 'slow': robots.now_s}, abs=1)


@pytest.mark.parametrize(
    ('defect', 'fault'),
    [
        ('stuck', 'did not become bright within 30 s at slow'),
        ('unsure', 'did not become gray within 30 s at slow'),
        ('flips', 'was decided again while it showed gray'),
        ('never expires', 'did not expire within 30 s at slow'),
    ],
)
def test_live_part_fails_if_one_robot_is_wrong(defect: str, fault: str) -> None:
    assert Robots(defect).run().faults == [f'{SUBJECT} {fault}']
