"""The gate's limit to the held floor, with a body that has latency and inertia, in virtual time."""

from collections import deque
from itertools import pairwise
import math
from random import Random

import numpy as np
import pytest

from swarm_consensus.features.stop.protocol.floor_limit import STILL, FloorLimit
from swarm_consensus.simulation.nav2.pursuit import PurePursuit

LINE = ((0.0, 0.0), (2.0, 0.0))
STEP_MS, COMMAND_MS, POSE_MS = 10, 50, 100


def gap(point, floor):
    """Return the distance from a line, independently of the limit's own geometry."""
    dense = np.vstack([np.linspace(a, b, 1000) for a, b in pairwise([floor[0], *floor])])
    return np.hypot(*(dense - point).T).min()


def drive(navigator, floor, pose, seconds, *, leeway=0.2, latency=0.2, braking=1.0, **options):
    """Return the true positions, and the share of commands that the limit reduced."""
    noise, random = options.get('noise', 0.0), Random(0)
    limit = FloorLimit(braking, latency)
    # The latency covers the period of the commands, the age of a pose and the delay of the base.
    spare = round(latency * 1000 - COMMAND_MS) // STEP_MS
    age = round(spare * options.get('pose_share', 0.5))
    poses, commands = deque([pose] * (age + 1), age + 1), deque([STILL] * (spare - age))
    velocity, output, track, reduced = np.zeros(2), STILL, [], []
    turn = 0.0
    for now in range(0, seconds * 1000, STEP_MS):
        if now % POSE_MS == 0 and now < options.get('poses_until', math.inf):
            (x, y, yaw), angle = poses[0], random.uniform(0, math.tau)
            error = random.uniform(0, noise)
            limit.set_pose(
                x + error * math.cos(angle), y + error * math.sin(angle), yaw, now, noise
            )
        if now % COMMAND_MS == 0:
            limit.set_floor(floor, leeway, now)
            if options.get('odometry', True):
                limit.set_velocity((*velocity, turn), now)
            command = navigator(pose, now / 1000)
            output = limit.apply(command, now) if options.get('gated', True) else command
            reduced.append(output != command)
            track.append(pose[:2])
        commands.append(output)
        *wanted, turn = commands.popleft()
        change = wanted - velocity
        rate = braking if change @ velocity < 0 else 2.5
        velocity = velocity + change * min(1, rate * STEP_MS / 1000 / (math.hypot(*change) or 1))
        (x, y, yaw), (forward, left) = pose, velocity * STEP_MS / 1000
        cos, sin = math.cos(yaw), math.sin(yaw)
        x, y = x + cos * forward - sin * left, y + sin * forward + cos * left
        poses.append(pose := (x, y, yaw + turn * STEP_MS / 1000))
    return track, sum(reduced) / len(reduced)


def runaway(seed, **changes):
    """Return by how much a navigator that ignores a random path leaves it, and how far it gets."""
    random = Random(seed)
    floor, heading = [(0.0, 0.0)], 0.0
    for _ in range(random.randint(0, 3)):
        (x, y), length = floor[-1], random.uniform(0.3, 2.0)
        floor.append((x + length * math.cos(heading), y + length * math.sin(heading)))
        heading += random.choice([0.0, random.uniform(-2.0, 2.0)])
    # Forwards, backwards or sideways, mostly along the first step.
    side, speed = random.choice([0, 0, math.pi, math.pi / 2, -1.0]), random.uniform(0.1, 2.0)
    yaw = random.choice([0.0, 0.0, random.uniform(-0.3, 0.3), random.uniform(-3, 3)]) - side
    turn = random.choice([0.0, 0.0, random.uniform(-1.0, 1.0)])
    command = speed * math.cos(side), speed * math.sin(side), turn
    options = {
        'leeway': random.uniform(0.1, 0.4),
        'latency': random.uniform(0.06, 0.5),
        'braking': random.uniform(0.3, 3.0),
        'noise': random.choice([0.0, 0.05]),
        'odometry': random.random() < 0.7,
        'pose_share': random.random(),
        'poses_until': random.choice([math.inf, math.inf, random.uniform(0, 3000)]),
    }
    track, _ = drive(lambda *_: command, floor, (0.0, 0.0, yaw), 8, **options | changes)
    return max(gap(each, floor) for each in track[::-3]) - options['leeway'], math.hypot(*track[-1])


@pytest.mark.slow
def test_navigator_that_ignores_its_path_is_stopped_on_the_held_floor():
    runs = {seed: runaway(seed) for seed in range(100)}
    assert not {seed: beyond for seed, (beyond, _) in runs.items() if beyond > 0}
    assert sum(driven > 0.5 for _, driven in runs.values()) > 20
    assert sum(runaway(seed, gated=False)[0] > 0 for seed in range(10)) >= 9


def test_reduced_command_lasts_until_the_base_has_reacted():
    limit = ready()
    outputs = [limit.apply((5.0, 0.0, 0.0), now)[0] for now in range(0, 400, COMMAND_MS)]
    assert all(0.5 < each < 2.0 for each in outputs)


def pursuing(floor):
    dense = [floor[0]]
    for a, b in pairwise(floor):
        dense += map(tuple, np.linspace(a, b, round(math.dist(a, b) / 0.05) + 1)[1:])
    controller = PurePursuit([(*each, 0.0) for each in dense], lambda *_: True)

    def navigator(pose, now_s):
        if math.dist(pose[:2], floor[-1]) < 0.25:
            return STILL
        controller.locate(pose[:2])
        linear, angular = controller.steer(pose, now_s)
        return linear, 0.0, angular

    return navigator


@pytest.mark.slow
def test_controller_that_cuts_corners_like_nav2_is_not_throttled():
    floor = (0.0, 0.0), (2.4, 0.0), (2.4, 2.4), (4.8, 2.4)
    track, reduced = drive(pursuing(floor), floor, (0.0, 0.0, 0.0), 22)
    assert reduced == 0 and math.dist(track[-1], floor[-1]) < 0.25
    assert max(gap(each, floor) for each in track) > 0.1


@pytest.mark.slow
@pytest.mark.parametrize('aside', [0.0, 0.19, 0.25])
@pytest.mark.parametrize('yaw', [0.0, 0.7, math.pi / 2, math.pi, -2.0])
def test_robot_beside_its_path_or_facing_away_gets_back_to_it(aside, yaw):
    track, _ = drive(pursuing(LINE), LINE, (0.0, aside, yaw), 12, noise=0.05)
    assert math.dist(track[-1], LINE[-1]) < 0.25


def ready(floor=LINE):
    limit = FloorLimit(1.0, 0.2)
    limit.set_floor(floor, 0.2, 0)
    limit.set_pose(0.0, 0.0, 0.0, 0)
    return limit


@pytest.mark.parametrize(
    ('cause', 'now', 'text'),
    [
        (lambda limit: None, 1001, 'no valid pose'),
        (lambda limit: limit.set_pose(0, 0, 0, 2001), 2001, 'no held path'),
        (lambda limit: limit.set_floor((), 0.2, 0, manual=True), 2001, 'no held path'),
        (lambda limit: limit.set_pose(0, math.nan, 0, 0), 0, 'no valid pose'),
        (lambda limit: limit.set_pose(0, 0, 0, 0, math.nan), 0, 'no valid pose'),
        (lambda limit: limit.set_pose(0, 0, 0, 0, 0.21), 0, 'more than the leeway of its floor'),
        (lambda limit: limit.set_floor(LINE, math.inf, 0), 0, 'not finite'),
        (lambda limit: limit.set_floor(LINE, 0.2, 0, problem='cut off'), 0, 'cut off'),
    ],
)
def test_fault_holds_the_robot_until_its_cause_is_gone(cause, now, text):
    limit, command = ready(), (0.3, 0.0, 0.1)
    cause(limit)
    assert text in limit.fault(now) and limit.apply(command, now) == STILL
    limit.set_floor(LINE, 0.2, now)
    limit.set_pose(0.0, 0.0, 0.0, now, 0.05)
    assert not limit.fault(now) and limit.apply(command, now) == command


def test_robot_without_floor_or_far_from_it_only_turns():
    for floor, why in (((), 'no floor'), (((1.0, 0.0),), 'would leave')):
        limit = ready(floor)
        assert limit.apply((0.5, 0.0, 1.0), 0) == (0.0, 0.0, 1.0) and why in limit.braking


def test_robot_that_is_faster_than_commanded_is_braked():
    limit = ready()
    limit.set_velocity((2.0, 0.0, 0.0), 0)
    assert limit.apply((0.1, 0.0, 0.0), 0) == STILL


def test_manual_mode_needs_neither_floor_nor_pose():
    limit = FloorLimit(1.0, 0.2)
    limit.set_floor((), 0.2, 0, manual=True)
    assert limit.apply((2.0, 1.0, 1.0), 0) == (2.0, 1.0, 1.0)


@pytest.mark.parametrize('command', [(1e300, 0.0, 0.0), (1e3, 0.0, 1e5), (1e-300, 0.0, 1e308)])
def test_extreme_command_gives_a_speed_from_which_the_robot_can_stop(command):
    assert 0 <= ready().apply(command, 0)[0] < 2.0
