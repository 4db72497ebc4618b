"""Tests of the object mapper with real runtimes on virtual time."""

from __future__ import annotations

import math
import subprocess
import sys

import numpy as np
import pytest
from swarm_testing.seeds import rest_in_soak
from swarm_testing.virtual_swarm import LABELS, VirtualSwarm, policy

from swarm_consensus.core.base.problems import Problems
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, DecisionReadResponse
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.features.mapping.objects.landmarks.filter import rotation
from swarm_consensus.features.mapping.objects.landmarks.slam import SlamSettings
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings
from swarm_consensus.features.mapping.objects.messages import (
    ObjectPageNotification,
    ObjectPagesUpdate,
    ObjectPlacesUpdate,
)
from swarm_consensus.features.mapping.objects.perception.tracking import (
    Look,
    Tracking,
    TrackingSettings,
)
from swarm_consensus.features.mapping.objects.runtime.mapper import (
    MapperEffects,
    ObjectMapper,
    decision_request,
)
from swarm_consensus.simulation.network import Faults

NAMES, POLICY, STEP_S = ('r1', 'r2', 'r3'), policy(3), 1.0
# x, y and heading of each robot, and the positions of the objects.
POSES = dict(zip(NAMES, [(0.0, 0.0, 0.0), (1.0, -1.0, 2.0), (-1.0, 0.5, -1.0)], strict=True))
XS = (3.0, 2.1, 0.3, -2.2, -3.3, -1.9, 0.4, 3.0, 1.3, -0.6)
THINGS = np.column_stack((XS, (0.5, 2.6, 3.4, 2.4, -0.4, -2.5, -3.1, -2.0, 1.1, -1.5)))


class Robot:
    """One boot of a stationary robot that drives its mapper as the node does."""

    def __init__(self, name: str, seed: int, odometry_only: bool, subject: Policy = POLICY) -> None:
        self.name, self.noise = name, np.random.default_rng((seed, NAMES.index(name)))
        self.tracking = Tracking(TrackingSettings(existence_min=0.8))
        self.problems = Problems()
        slam = SlamSettings() if odometry_only else None
        settings = MapSettings(name, NAMES)
        self.mapper = ObjectMapper(settings, self.tracking, self.problems, subject, slam)
        x, y, heading = POSES[name]
        add = self.tracking.transforms.add
        add('odom', 'base_link', 0, (0.0, 0.0, 0.0), (0.0, 0.0, 0.0, 1.0), static=True)
        if not odometry_only:
            turn = (0.0, 0.0, math.sin(heading / 2), math.cos(heading / 2))
            add('map', 'odom', 0, (x, y, 0.0), turn, static=True)
        self.effects, self.memories = MapperEffects(), []

    def look(self, things: range, now_ns: int) -> list:
        count, pose = len(things), POSES[self.name]
        places = np.column_stack(((THINGS[things] - pose[:2]) @ rotation(pose[2]), [0.4] * count))
        places += self.noise.normal(0.0, 0.02, places.shape)
        scores, eyes = (
            [{LABELS[each % 3]: 0.95} for each in things],
            np.tile(np.eye(3), (count, 1, 1)),
        )
        look = Look('base_link', now_ns, places, 0.03**2 * eyes, scores, np.zeros((count, 3)), eyes)
        self.tracking.add(look, now_ns)
        return self.mapper.take(self.tracking.step(now_ns), now_ns)

    def objects(self) -> dict[int, tuple]:
        """Return the decided label and the position of each object, by ID."""
        found, decided = self.effects.objects, self.mapper.sharing.labels.decided
        return {
            each.id: (decided(each) and decided(each).choice, *position)
            for each, position in zip(found.identities, found.positions.tolist(), strict=True)
        }


class Team:
    """Three robots on a link that loses a fifth of the packets."""

    def __init__(self, seed: int, odometry_only: bool, subject: Policy = POLICY) -> None:
        self.swarm = VirtualSwarm(
            3, seed, Faults(loss=0.2), [subject], objects=True, objects_subject=subject.name
        )
        self.robots = {name: Robot(name, seed, odometry_only, subject) for name in NAMES}
        self.inputs = []
        self._inbox = self.swarm.inbox(ObjectPageNotification, DecisionReadResponse)
        for robot in self.robots.values():
            robot.mapper.start()

    def run(self, seconds: float, **seen: range) -> None:
        """Advance time while each named robot detects some of the objects."""
        for _ in range(round(seconds / STEP_S)):
            self.swarm.run(STEP_S)
            for _, name, output in self._inbox.take():
                mapper = self.robots[name].mapper
                if isinstance(output, ObjectPageNotification):
                    mapper.deliver(output)
                else:
                    for decision in output.decisions:
                        mapper.sharing.labels.hear(decision.subject, decision)
            for name, robot in self.robots.items():
                if self.swarm.world.up(name):
                    self._step(robot, seen.get(name), self.swarm.world.now_ns)

    def _step(self, robot: Robot, things: range | None, now_ns: int) -> None:
        inputs = robot.look(things, now_ns) if things else []
        robot.effects = robot.mapper.step(now_ns, now_ns / SECOND)
        robot.memories += robot.mapper.memories(now_ns, now_ns / SECOND, now_ns)
        inputs += robot.effects.inputs
        for subject in robot.effects.subjects:
            inputs.append(decision_request(subject, len(self.inputs) + len(inputs) + 1))
        self.inputs += inputs
        for each in inputs:
            self.swarm.world.put(robot.name, each)


def scenario(seed: int, odometry_only: bool) -> Team:
    """Each side of a partition finds a new object; then a robot restarts."""
    team = Team(seed, odometry_only)
    team.run(15.0, r1=range(8), r2=range(8), r3=range(8))
    before = set(team.robots['r3'].objects())
    team.swarm.world.network.split([('r1', 'r2'), ('r3',)])
    team.run(12.0, r1=range(9), r2=range(9), r3=range(9, 10))
    assert set(team.robots['r1'].objects()) != set(team.robots['r3'].objects())
    team.swarm.world.network.mend()
    team.swarm.world.crash('r2')
    team.run(1.0)
    saved = team.robots['r2'].mapper.sharing.map
    team.robots['r2'] = Robot('r2', seed + 1, odometry_only)
    team.robots['r2'].mapper.start(saved.remembered(), saved.frame)
    team.swarm.world.start('r2')
    team.run(15.0, **dict.fromkeys(NAMES, range(10)))
    team.run(5.0)
    assert len(before) == 8 and before <= set(team.robots['r2'].objects()), 'IDs have changed'
    return team


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize('odometry_only', [False, True], ids=['map', 'odometry'])
def test_robots_converge_on_one_map_deterministically_per_seed(odometry_only: bool) -> None:
    team, again = scenario(1, odometry_only), scenario(1, odometry_only)
    first, *others = (robot.objects() for robot in team.robots.values())
    assert others == [first, first]
    assert len(first) == len(THINGS)
    positions = np.array([each[1:3] for each in first.values()])
    # The common frame may differ from the true one, so identify objects by their distances.
    found, true = (
        np.linalg.norm(each[:, None] - each, axis=2).sum(axis=1) for each in (positions, THINGS)
    )
    things = np.abs(found[:, None] - true).argmin(axis=1).tolist()
    assert sorted(things) == list(range(len(THINGS)))
    assert [each[0] for each in first.values()] == [LABELS[each % 3] for each in things]
    if not odometry_only:
        assert np.linalg.norm(positions[:, None] - THINGS, axis=2).min(axis=0).max() < 0.1
    names = {f'object_{number}' for number in first}
    places = [each for each in team.inputs if isinstance(each, ObjectPlacesUpdate)]
    assert {each.id for each in places[-1].objects} == names
    for robot in team.robots.values():
        assert len({each.text for each in robot.memories}) >= len(THINGS)
        assert (robot.effects.transform is not None) == odometry_only
        assert not robot.problems.reasons and not robot.tracking.problems.reasons
    assert again.inputs == team.inputs and again.swarm.told == team.swarm.told


@pytest.mark.slow
@pytest.mark.parametrize('limit_s', [2, 30])
def test_beliefs_come_from_tracks_only_if_landmarks_are_too_old(limit_s: int) -> None:
    limit_ns = limit_s * SECOND
    team = Team(1, True, policy(3, evidence_age_max_ns=limit_ns, deadline_ns=limit_ns, revise=True))
    team.run(30.0, r1=range(8), r2=range(8))
    team.inputs.clear()
    team.run(4.0, r1=range(7))
    beliefs = [each for each in team.inputs if isinstance(each, BeliefSeen)]
    subjects, ages = {each.subject for each in beliefs}, {each.age_ns for each in beliefs}
    if limit_s == 2:
        # The object that is no longer detected gets no belief.
        assert len(subjects) == 7 and ages == {0}
    else:
        assert len(subjects) == 8 and min(ages) >= 9 * SECOND


@pytest.mark.slow
@pytest.mark.parametrize('level', rest_in_soak(Level))
def test_keep_forgets_only_the_labels_of_objects_off_the_map(level: Level) -> None:
    team = Team(1, False, policy(3, level=level, keep_ns=4 * SECOND))
    swarm = team.swarm

    def decided(numbers: set[int]) -> set[int]:
        coordinator = swarm.runtime('r1')._core.coordinator
        return {
            number for number in numbers if coordinator.decision_in_force(f'animal/object_{number}')
        }

    team.run(10.0, **dict.fromkeys(NAMES, range(3)))
    on_map = set(team.robots['r1'].objects())
    for name in NAMES:
        swarm.believe(name, 0.9, 0.05, 0.05, subject='animal/object_99')
    team.run(3.0)
    assert len(decided({99, *on_map})) == 4
    team.run(20.0)
    assert decided({99, *on_map}) == on_map
    if level is Level.FUSED:
        return  # This level stores nothing.
    for name in NAMES:
        swarm.world.crash(name)
        swarm.run(0.1)
        saved = team.robots[name].mapper.sharing.map
        team.robots[name] = Robot(name, 2, False, policy(3, level=level, keep_ns=4 * SECOND))
        team.robots[name].mapper.start(saved.remembered(), saved.frame)
    for name in NAMES:
        swarm.world.start(name)
    # The maps start late, and then see nothing.
    swarm.run(15.0)
    team.run(15.0)
    assert decided({99, *on_map}) == on_map


def test_tracks_wait_for_saved_ids_and_are_shared_without_new_detection() -> None:
    robot = Robot('r1', 1, odometry_only=False)
    for second in range(1, 9):
        assert robot.look(range(3), second * SECOND) == []
    robot.mapper.start()
    effects = robot.mapper.step(8 * SECOND, 0.0)
    assert isinstance(effects.inputs[0], ObjectPagesUpdate) and len(effects.objects) == 3


@pytest.mark.slow
def test_mapper_does_not_import_ros() -> None:
    program = f'import sys, {ObjectMapper.__module__}; sys.exit("rclpy" in sys.modules)'
    subprocess.run([sys.executable, '-c', program], check=True)
