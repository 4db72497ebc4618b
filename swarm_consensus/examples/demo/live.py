"""
The live part of the demo: one subject follows cameras that run all the time.

The cameras have different rates. The sign changes twice, and then all lenses are covered. Every
robot must decide each sign, keep that decision while the sign stays, and let it expire at the end.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import cycle
import time
from typing import Protocol

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.decide.values.types import Decision, Status
from swarm_consensus.examples.demo.digits import LABELS, TrainedModel
from swarm_consensus.examples.demo.views import CameraDefects, Image, look, scene_of

SUBJECT = 'live_sign'
TOPIC = 'camera/image_raw'
EXPIRES_AFTER_S = 3.0
SIGNS = 3
# Assigned to robots round-robin.
RATES_HZ = (15, 1, 5, 2, 10)
# Generous, since the machine may be busy.
TIMEOUT_S = 30.0
POLL_S = 0.01
# inference_node recognizes a covered lens only in images of at least 48 pixels a side.
ZOOM = 3
CLEAR = CameraDefects(noise=0.08, occlusion=0.0, blur=0.5, shift=0)
COVERED = CameraDefects(noise=0.01, occlusion=0.0, blur=0.0, shift=0)

Scene = NDArray[np.float64]


class LiveSwarm(Protocol):
    """The cameras and answers of the robots."""

    def show_live(self, robot: str, picture: Image) -> None:
        """Publish an image on a robot's live camera."""

    def take_live_answers(self) -> list[tuple[str, Decision]]:
        """Return the robots' answers on SUBJECT since the last call, oldest first."""


@dataclass(slots=True)
class LiveOutcome:
    """
    Result of the live part.

    :param followed_s: for each sign, the time until all robots had decided it.
    :param expired_s: time from covering the lenses until the decision had expired on all robots.
    :param faults: reasons why the live part failed; empty on success.
    """

    followed_s: list[float] = field(default_factory=list)
    expired_s: float | None = None
    faults: list[str] = field(default_factory=list)


def clearest_signs(model: TrainedModel, random: np.random.Generator) -> dict[str, Scene]:
    """Return the signs that the model reads best, by label, so that a wrong answer is a fault."""
    # Imported late, since it would delay the demo's first decision.
    import onnxruntime

    session = onnxruntime.InferenceSession(str(model.path), providers=['CPUExecutionProvider'])

    def margin(index: int) -> float:
        image = look(scene_of(model.signs[index]), CLEAR, random).astype(np.float32) / 255
        logits = session.run(None, {'image': image[None, None]})[0][0]
        truth = model.truths[index]
        return float(logits[truth] - np.delete(logits, truth).max())

    scenes: dict[str, Scene] = {}
    for index in sorted(range(len(model.signs)), key=margin, reverse=True):
        scenes.setdefault(LABELS[model.truths[index]], scene_of(model.signs[index]))
        if len(scenes) == SIGNS:
            break
    return scenes


class LivePart:
    """
    Runs the cameras, and checks the robots' answers.

    :param say: callback for progress messages.
    """

    def __init__(
        self,
        swarm: LiveSwarm,
        robots: Sequence[str],
        random: np.random.Generator,
        say: Callable[[str], None],
        *,
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self._swarm = swarm
        self._random = random
        self._say = say
        self._clock = clock
        self._sleep = sleep
        self._rates_hz = dict(zip(robots, cycle(RATES_HZ)))
        self._due_s = {
            robot: clock() + random.random() / rate_hz for robot, rate_hz in self._rates_hz.items()
        }
        self._answers: dict[str, Decision] = {}
        self._outcome = LiveOutcome()

    def run(self, signs: Mapping[str, Scene], hold_s: float) -> LiveOutcome:
        """Show each sign until `hold_s` after its decision, then cover the lenses."""
        rates = ', '.join(map(str, self._rates_hz.values()))
        self._say(f'live: one subject, and cameras at {rates} images a second')
        if all(
            self._follow(label, scene) and self._hold(label, scene, hold_s)
            for label, scene in signs.items()
        ):
            self._cover()
        return self._outcome

    def _follow(self, label: str, scene: Scene) -> bool:
        began_s = self._clock()
        if not self._await_decision(label, scene):
            return False
        took_s = self._clock() - began_s
        self._outcome.followed_s.append(took_s)
        answer = next(iter(self._answers.values()))
        self._say(
            f'live: the sign shows {label}: DECIDED {answer.choice} on all robots after '
            f'{took_s:.2f} s, revision {answer.revision}'
        )
        return True

    def _hold(self, label: str, scene: Scene, hold_s: float) -> bool:
        revision = max(answer.revision for answer in self._answers.values())
        end_s = self._clock() + hold_s
        while self._clock() < end_s:
            self._step(scene, CLEAR)
        # The decision rightly expires if this machine stalls, but then it must return.
        if not self._await_decision(label, scene):
            return False
        if any(answer.revision > revision for answer in self._answers.values()):
            self._outcome.faults.append(f'{SUBJECT} was decided again while it showed {label}')
            return False
        return True

    def _cover(self) -> None:
        self._say(f'live: all lenses are covered; `expires_after` is {EXPIRES_AFTER_S:g} s')
        began_s = self._clock()
        darkness = scene_of(np.zeros((8, 8)))
        if self._await(darkness, COVERED, lambda answer: answer.expired, 'expire'):
            took_s = self._clock() - began_s
            self._outcome.expired_s = took_s
            age_s = max(answer.oldest_age_s for answer in self._answers.values())
            self._say(
                f'live: UNDECIDED on all robots after {took_s:.2f} s: the oldest belief behind the '
                f'decision is {age_s:.1f} s old'
            )

    def _await_decision(self, label: str, scene: Scene) -> bool:
        def is_decided(answer: Decision) -> bool:
            return answer.status is Status.DECIDED and answer.choice == label

        return self._await(scene, CLEAR, is_decided, f'become {label}')

    def _await(
        self, scene: Scene, view: CameraDefects, accepts: Callable[[Decision], bool], goal: str
    ) -> bool:
        """Run the cameras until every robot's answer is accepted; a timeout is a fault."""
        deadline_s = self._clock() + TIMEOUT_S
        while late := [
            robot
            for robot in self._rates_hz
            if robot not in self._answers or not accepts(self._answers[robot])
        ]:
            if self._clock() > deadline_s:
                self._outcome.faults.append(
                    f'{SUBJECT} did not {goal} within {TIMEOUT_S:g} s at {", ".join(late)}'
                )
                return False
            self._step(scene, view)
        return True

    def _step(self, scene: Scene, view: CameraDefects) -> None:
        """Publish the images that are due, and collect the answers."""
        now_s = self._clock()
        for robot, rate_hz in self._rates_hz.items():
            if self._due_s[robot] <= now_s:
                self._due_s[robot] = max(now_s, self._due_s[robot] + 1 / rate_hz)
                picture = look(scene, view, self._random)
                self._swarm.show_live(robot, picture.repeat(ZOOM, axis=0).repeat(ZOOM, axis=1))
        self._sleep(POLL_S)
        for robot, answer in self._swarm.take_live_answers():
            # Other statuses report a failed attempt, and leave the decision in force.
            if answer.status.answered or answer.expired:
                self._answers[robot] = answer
