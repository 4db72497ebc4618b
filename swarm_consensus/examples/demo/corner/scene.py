"""The blind corner: its world, its swarm.yaml, the robot's controller, and what a run records."""

from __future__ import annotations

from enum import Enum
import json
import math
from random import Random

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.features.stop.protocol.rule import AnswerRule
from swarm_consensus.features.stop.protocol.rule_answers import RuleAnswers
from swarm_consensus.simulation.embedded.arena import Arena, Wall, random_thing
from swarm_consensus.simulation.embedded.model import SHAPES
from swarm_consensus.simulation.nav2.course import Velocity

DRIVER = 'driver'
WATCHER = 'watcher'
SUBJECT = 'corner'
# The shipped detector knows no people, so a barrel stands in for one.
LABEL = 'barrel'
TOP_MPS = 0.6
SLOW_MPS = 0.2
# The robot drives east along a corridor. The zone is the end of an aisle that joins from the north.
WALLS = (
    Wall(0.0, 0.0, 10.0, 0.1),
    Wall(0.0, 6.9, 10.0, 7.0),
    Wall(0.0, 0.0, 0.1, 7.0),
    Wall(9.9, 0.0, 10.0, 7.0),
    Wall(0.0, 1.9, 5.2, 7.0),
    Wall(6.8, 1.9, 10.0, 7.0),
)
ZONE = Wall(5.4, 2.5, 6.6, 3.7)
WITHIN_M = 2.2
LANE_Y_M = 1.2
PAST_CORNER_X_M = 5.6
GOAL_X_M = 9.2
LOOKAHEAD_M = 0.6
OBSTACLE_RADIUS_M = SHAPES[LABEL][1]
DRIVE_S_MAX = 90.0
CAMERA_HZ = 4
CLOCK_HZ = 50
PICTURE = (320, 240)

_FILE = """\
swarm: corner
robots: {robots}
subjects:
  {subject}: {{detect: {label}, zone: {zone}}}
inference:
  - {{model: package://swarm_consensus/models/object_detector.onnx, topic: camera/image_raw}}
{rules}
storage: {{folder: storage}}
simulation:
  {{map_frame: map, starts: {starts}, image_width: {width}, image_height: {height},
    camera_rate: {camera_hz}, scan_rate: 5, odom_rate: 20, clock_rate: {clock_hz}}}
"""
RULE = f'{SUBJECT}: {{unless: absent, speed: {SLOW_MPS}, within: {WITHIN_M}}}'


class CornerScene(Enum):
    """What is behind the corner, and who sees it."""

    OBSTACLE = 'another robot sees an obstacle'
    ALONE = 'no other robot'
    FREE = 'another robot sees a free corner'
    NO_RULE = 'free corner, no rule'


SLOW_SCENES = (CornerScene.OBSTACLE, CornerScene.ALONE)


@value
class CornerSample:
    """
    The driving robot at a time since its start.

    :param answer: `present`, `absent`, or '' for none.
    """

    time_s: float
    position: Point
    speed_mps: float
    answer: str


@value
class CornerRun:
    """One drive."""

    scene: CornerScene
    arena: Arena
    samples: tuple[CornerSample, ...]


class DriverAnswer:
    """
    The answer that a subscriber on the driving robot holds.

    :ivar answers: give it the messages of the topic `answers`.
    """

    def __init__(self) -> None:
        self._rule = AnswerRule(SUBJECT, 'absent')
        self.answers = RuleAnswers([self._rule])

    def at(self, now_ns: int) -> str:
        """Return `present`, `absent`, or '' for none."""
        cause = self.answers.cause(self._rule, now_ns)
        if cause is None:
            return 'absent'
        return 'present' if cause.is_answered else ''


def arena_of(scene: CornerScene, seed: int) -> Arena:
    """Return a scene's world. The seed chooses the start, the watcher's pose and the obstacle."""
    random = Random(f'{seed}/corner')
    starts = {DRIVER: (random.uniform(0.5, 1.1), LANE_Y_M, 0.0)}
    watcher = random.uniform(5.8, 6.2), random.uniform(5.4, 5.8), random.uniform(-1.67, -1.47)
    if scene is not CornerScene.ALONE:
        starts[WATCHER] = watcher
    x_m, y_m = ZONE.centre
    place = x_m + random.uniform(-0.3, 0.3), y_m + random.uniform(-0.3, 0.3)
    barrel = replace(random_thing(random, 0, place), label=LABEL)
    return Arena(WALLS, (barrel,) if scene is CornerScene.OBSTACLE else (), starts)


def swarm_text(scene: CornerScene, arena: Arena) -> str:
    """Return the swarm.yaml of a scene."""
    left, bottom, right, top = ZONE.left_m, ZONE.bottom_m, ZONE.right_m, ZONE.top_m
    has_rule = scene is not CornerScene.NO_RULE
    return _FILE.format(
        robots=json.dumps(list(arena.starts)),
        subject=SUBJECT,
        label=LABEL,
        zone=[[left, bottom], [right, bottom], [right, top], [left, top]],
        rules=f'rules:\n  {RULE}' if has_rule else 'velocity_gate: {enabled: true}',
        starts=[number for start in arena.starts.values() for number in start],
        width=PICTURE[0],
        height=PICTURE[1],
        camera_hz=CAMERA_HZ,
        clock_hz=CLOCK_HZ,
    )


def steer(pose: Pose) -> Velocity:
    """Return the command of a controller that knows no rule: pure pursuit at top speed."""
    _, y_m, yaw = pose
    bearing = math.atan2(LANE_Y_M - y_m, LOOKAHEAD_M) - yaw
    return TOP_MPS, 2 * TOP_MPS * math.sin(bearing) / LOOKAHEAD_M


def has_arrived(scene: CornerScene, position: Point) -> bool:
    """Return whether a drive is over. One that should be slow ends early, to save time."""
    x_m, _ = position
    return x_m >= (PAST_CORNER_X_M if scene in SLOW_SCENES else GOAL_X_M)
