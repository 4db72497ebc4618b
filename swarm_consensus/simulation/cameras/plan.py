"""
The parameters of a run with cameras, derived from a seed: the policy, the cameras and the scenes.

A scene may begin with random faults. It then stays unchanged for long enough that the answers must
be steady, and for some seconds more.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from enum import Enum
import math
from random import Random

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.scale import Scale
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.estimates import Quantity
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.radio.wire.hashes import labels_hash, numbers_hash
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.agreed.settings import AgreedSettings
from swarm_consensus.simulation.robot_settings import settings_of

# The outputs of one model on an unchanged scene: log-probabilities, shape (outputs, labels).
# For a subject of numbers, each output has their values and then their deviations.
ModelOutputs = NDArray[np.float64]

SCENES = 3
NOISY_OUTPUTS = 6
# Each period is shorter than the nominal one by up to this fraction, so that phases drift.
JITTER = 0.05
FIRST_SCENE_NS = 2 * SECOND
# Additional time before the first scene, to elect a leader and commit a tuning.
TUNE_NS = 8 * SECOND
TROUBLED_NS = SECOND
# Time for a belief to reach all peers, also after a boot, a reconnection or a loss.
CONNECT_NS = 1_200 * MILLISECOND
# With the settings of a file, a robot that boots alone checks its name for this long.
NAME_PROBE_NS = 4 * SECOND
# Time to decide, including an election.
DECIDE_NS = SECOND
STEADY_NS = 1_500 * MILLISECOND
# Time by which forgetting may exceed `keep`.
FORGET_NS = 4 * SECOND
# With more robots away, the choice of voters would determine which part of a swarm can decide.
AWAY_MAX = 2
# Larger swarms have learners, which get the support of an answer in reports.
VOTERS_MAX = 5
# These seeds of each period have so many robots that evidence is gathered, one for each level.
CROWD_PERIOD = 60
CROWD_SEEDS = (57, 58, 59)
# These seeds of each period have a subject of numbers, or `fusion: any`.
KIND_PERIOD = 23
NUMBER_SEEDS = (10, 12, 15, 16)
SAME_PLACE_SEED = 22
SIGHTING_SEEDS = (21, SAME_PLACE_SEED)
# The values of a steady scene vary by up to this part of their deviation.
NUMBER_NOISE = 0.02


@value
class LiveCamera:
    """
    The timing of a robot's camera and model.

    :param model_ns: age of an image when its belief is ready.
    """

    period_ns: int
    model_ns: int

    @property
    def cycle_ns(self) -> int:
        """Return the greatest age of the robot's newest belief."""
        return self.period_ns + self.model_ns


class PauseCause(Enum):
    """Why a robot's loop makes no step, while its inputs queue up."""

    HANG = 'hang'
    DISK = 'wait for the disk, from the next write on'


@value
class LoopPause:
    """A time in which some robots are neither dead nor responsive."""

    cause: PauseCause
    robots: tuple[str, ...]
    until_ns: int


@value
class CameraScene:
    """
    A time during which the cameras see the same, and the same robots are connected.

    :param calm_ns: end of the random faults or of a pause; equal to `begin_ns` if there are none.
    :param informed_ns: time by which each robot has a belief of this scene from its whole group.
    :param steady_ns: time from which the answers must be steady.
    :param outputs: by subject, the model outputs of each robot that sees it.
    :param groups: the running robots, by partition.
    :param restarted: robots that crash and boot at `calm_ns`.
    :param leaves: whether the robots that are in no group shut down; otherwise they crash.
    :param pause: begins with this scene, and ends at `calm_ns` of the next.
    """

    begin_ns: int
    calm_ns: int
    informed_ns: int
    steady_ns: int
    end_ns: int
    outputs: Mapping[str, Mapping[str, ModelOutputs]]
    groups: tuple[tuple[str, ...], ...]
    restarted: tuple[str, ...]
    leaves: bool
    pause: LoopPause | None = None

    def group_of(self, robot: str) -> tuple[str, ...]:
        """Return the robots in a robot's partition; () if it is down."""
        return next((group for group in self.groups if robot in group), ())


@value
class CameraPlan:
    """
    The parameters of one run.

    :param loss: fraction of IP packets lost, in all scenes.
    :param troubled: whether scenes may begin with random faults.
    :param slow_ticks: whether ticks and heartbeats are rarer than by default, which saves CPU time.
    :param tuned: whether the robots' file has another policy, which the log replaces by `policy`.
    :param file: the swarm.yaml that must give the robots `policy`; '' if they get it directly.
    """

    policy: Policy
    subjects: tuple[str, ...]
    cameras: Mapping[str, LiveCamera]
    loss: float
    troubled: bool
    slow_ticks: bool
    scenes: tuple[CameraScene, ...] = ()
    tuned: bool = False
    file: str = ''

    @property
    def cycle_ns(self) -> int:
        """Return the longest cycle of a camera."""
        return max(camera.cycle_ns for camera in self.cameras.values())

    @property
    def boot_ns(self) -> int:
        """Return the longest time for which a robot stays passive after a boot."""
        return NAME_PROBE_NS if self.file else 0

    @property
    def has_learners(self) -> bool:
        """Return whether some robots do not vote."""
        return len(self.cameras) > VOTERS_MAX

    def is_too_slow(self, robot: str) -> bool:
        """Return whether each belief of a robot expires before its next one."""
        return self.cameras[robot].cycle_ns > self.policy.evidence_age_max_ns

    def can_decide(self, group: tuple[str, ...]) -> bool:
        """Return whether a partition is large enough for the level."""
        return self.policy.level is Level.FUSED or 2 * len(group) > len(self.cameras)

    def configs(self) -> list[RuntimeConfig]:
        """Return the configuration of each robot."""
        configs = self._configs_of_file() if self.file else self._configs_of_policy()
        if not self.slow_ticks:
            return configs
        tick_ns = 100 * MILLISECOND
        return [replace(x, tick_ns=tick_ns, heartbeat_ticks=2, election_ticks=7) for x in configs]

    def _configs_of_file(self) -> list[RuntimeConfig]:
        # No robot is selected, so a model file need not exist.
        swarm = parse_swarm(self.file, 'swarm.yaml', robots=())
        return [robot.config for robot in settings_of(swarm)]

    def _configs_of_policy(self) -> list[RuntimeConfig]:
        robots = tuple(self.cameras)
        common = RuntimeConfig(
            swarm='cameras',
            robot=robots[0],
            robots=robots,
            policies=(_loosened(self.policy) if self.tuned else self.policy,),
            # A robot that boots alone would otherwise stay passive for most of a scene.
            name_probe_ns=0,
        )
        if self.policy.level is Level.AGREED:
            common = common.having(AgreedSettings(faults=(len(robots) - 1) // 2))
        return [replace(common, robot=robot) for robot in robots]


def _loosened(policy: Policy) -> Policy:
    """Return a policy whose answers the checker of the given one rejects."""
    confidence = policy.confidence if policy.numbers else 0.3
    return replace(policy, confidence=confidence, correlation=0.0, quorum=1)


def draw(seed: int) -> CameraPlan:
    """Generate the plan for a seed. Consecutive seeds have different levels."""
    random = Random(f'{seed}/cameras')
    count = random.randint(7, 9) if random.random() < 0.1 else random.choice([3, 3, 3, 4, 5])
    if seed % CROWD_PERIOD in CROWD_SEEDS:
        count = Scale.LARGE + random.randint(0, AWAY_MAX)
    policy = _draw_policy(random, level=list(Level)[seed % 3], robots=count)
    correlation = Random(f'{seed}/correlation').choice([0.0, 0.0, 0.5, 0.9])
    policy = _with_kind_of_seed(seed, replace(policy, correlation=correlation), robots=count)
    loss = random.choice([0.0, 0.0, 0.0, 0.02, 0.1])
    # A belief must arrive before the previous one expires, and a lost one needs several repairs.
    cycle_ns_max = policy.evidence_age_max_ns - (1_200 if loss else 150) * MILLISECOND
    # Fast cameras cost too much CPU time if there are many robots and labels.
    is_costly = count > 5 or (count > 3 and len(policy.labels) > 10)
    rate_hz_max = 3 if is_costly else 30
    cameras = {f'r{n + 1}': draw_camera(random, cycle_ns_max, rate_hz_max) for n in range(count)}
    if policy.is_revisable and policy.evidence_age_max_ns == 2 * SECOND and random.random() < 0.15:
        period_ms, model_ms = random.choice([(1_000, 1_500), (2_500, 100), (4_000, 500)])
        slow = LiveCamera(period_ms * MILLISECOND, model_ms * MILLISECOND)
        cameras[random.choice(list(cameras))] = slow
    subjects = [('sign/1',), ('sign/1',), ('sign/1', 'sign/2'), ('sign', 'sign/1')]
    plan = CameraPlan(
        policy=policy,
        subjects=random.choice(subjects) if policy.keep_ns else ('sign',),
        cameras=cameras,
        loss=loss,
        troubled=random.random() < 0.3,
        slow_ticks=seed % 10 != 0,
        tuned=seed % 7 == 5,
    )
    if not policy.is_revisable and random.random() < 0.5:
        # A final decision counts a slow robot only if the policy waits for it.
        wait_ns = plan.cycle_ns + SECOND
        plan = replace(plan, policy=replace(policy, settle_ns=wait_ns, deadline_ns=wait_ns))
    for _ in range(SCENES - 1 if count > 5 else SCENES):
        plan = replace(plan, scenes=(*plan.scenes, draw_scene(random, plan)))
    return plan


def _draw_policy(random: Random, level: Level, robots: int) -> Policy:
    # A ballot has no room for 1,000 labels.
    many = 200 if level is Level.AGREED else 1_000
    labels = tuple(f'label_{n}' for n in range(random.choice([2, 3, 3, 3, 10, 17, 40, many])))
    revise = level is Level.FUSED or random.random() < 0.8
    age_max_ns = random.choice([2, 2, 2, 2, 3, 6]) * SECOND
    expires = revise and random.random() < 0.6
    majority = robots // 2 + 1
    return Policy(
        name='sign',
        labels=labels,
        labels_hash=labels_hash(labels),
        level=level,
        quorum=random.choice([majority, majority, majority, majority, 1, robots]),
        confidence=random.choice([0.6, 0.8, 0.9]),
        settle_ns=50 * MILLISECOND,
        deadline_ns=SECOND,
        decide_at_deadline=random.random() < 0.7,
        revise=revise,
        evidence_age_max_ns=age_max_ns,
        fusion=random.choice(['log_linear', 'log_linear', 'log_linear', 'linear', 'median']),
        expires_after_ns=age_max_ns + random.choice([0, 1, 1]) * SECOND if expires else 0,
        keep_ns=age_max_ns + 3 * SECOND if random.random() < 0.3 else 0,
    )


def _with_kind_of_seed(seed: int, policy: Policy, robots: int) -> Policy:
    if seed % KIND_PERIOD in NUMBER_SEEDS:
        quantities = (Quantity('range', 0.5), Quantity('heading', 0.1, is_angle=True))
        numbers = quantities[: Random(f'{seed}/numbers').randint(1, 2)]
        hashed = numbers_hash(quantity.name for quantity in numbers)
        return replace(policy, labels=(), labels_hash=hashed, numbers=numbers)
    if seed % KIND_PERIOD in SIGHTING_SEEDS:
        labels = ('absent', 'present')
        hashed = labels_hash(labels)
        is_same_place = policy.level is Level.AGREED or seed % KIND_PERIOD == SAME_PLACE_SEED
        quorum = robots // 2 + 1 if is_same_place else robots
        return replace(policy, labels=labels, labels_hash=hashed, fusion=ANY, quorum=quorum)
    return policy


def draw_camera(random: Random, cycle_ns_max: int, rate_hz_max: int) -> LiveCamera:
    """Draw a camera and its model."""
    cameras = [
        LiveCamera(round(SECOND / rate_hz), model_ms * MILLISECOND)
        for rate_hz in (0.25, 0.4, 0.6, 1, 1.5, 2, 3, 5, 10, 30)
        for model_ms in (1, 30, 100, 200, 500, 1_000, 1_500)
        if rate_hz <= rate_hz_max
    ]
    return random.choice([camera for camera in cameras if camera.cycle_ns <= cycle_ns_max])


def draw_scene(random: Random, plan: CameraPlan) -> CameraScene:
    """Draw the scene that follows those of the plan. The first one has no faults."""
    policy = plan.policy
    robots = tuple(plan.cameras)
    fault = random.choice(['', '', 'cut', 'cut', 'down', 'restart']) if plan.scenes else ''
    victims = tuple(random.sample(robots, random.choice([1, 1, AWAY_MAX])))
    others = tuple(robot for robot in robots if robot not in victims)
    groups = {'cut': (others, victims), 'down': (others,)}.get(fault, (robots,))
    outputs = {subject: _draw_outputs(random, plan, subject) for subject in plan.subjects}

    first_ns = FIRST_SCENE_NS + plan.boot_ns + (TUNE_NS if plan.tuned else 0)
    begin_ns = plan.scenes[-1].end_ns if plan.scenes else first_ns
    calm_ns = begin_ns + (TROUBLED_NS if plan.troubled and plan.scenes else 0)
    if plan.scenes and plan.scenes[-1].pause is not None:
        calm_ns = plan.scenes[-1].pause.until_ns
    was_down = bool(plan.scenes) and not all(map(plan.scenes[-1].group_of, robots))
    boot_ns = plan.boot_ns if was_down or fault == 'restart' else 0
    informed_ns = calm_ns + boot_ns + CONNECT_NS + plan.cycle_ns
    replaced_ns = max(informed_ns, calm_ns + policy.evidence_age_max_ns)
    steady_ns = replaced_ns + policy.deadline_ns + DECIDE_NS
    end_ns = max(steady_ns + STEADY_NS, informed_ns + policy.expires_after_ns + SECOND)
    if policy.keep_ns and not all(outputs.values()):
        end_ns = max(end_ns, informed_ns + policy.keep_ns + FORGET_NS + SECOND)
    return CameraScene(
        begin_ns=begin_ns,
        calm_ns=calm_ns,
        informed_ns=informed_ns,
        steady_ns=steady_ns,
        end_ns=end_ns,
        outputs=outputs,
        groups=groups,
        restarted=random.choice([victims, victims, robots]) if fault == 'restart' else (),
        leaves=random.random() < 0.5,
    )


def _draw_outputs(random: Random, plan: CameraPlan, subject: str) -> Mapping[str, ModelOutputs]:
    """Draw what each robot sees of a subject; blind robots are left out."""
    if plan.scenes and random.random() < 0.3:
        return random.choice(plan.scenes).outputs[subject]
    if plan.scenes and random.random() < (0.5 if plan.policy.keep_ns else 0.15):
        return {}
    if plan.policy.numbers:
        return _draw_measurements(random, plan)
    labels = len(plan.policy.labels)
    shown, other = random.sample(sorted({0, labels // 2, labels - 1}), 2)
    blindness = random.choice([0.0, 0.0, 0.2, 0.6]) if plan.scenes else 0.0
    dissent = random.choice([0.0, 0.3, 0.5])
    noise = random.choice([0.0, 0.0, 0.02, 0.15])
    odds = random.choice([(1.2, 1.5), (2, 4, 9, 50, 1_000), (9, 50, 1_000)])
    numbers = np.random.default_rng(random.getrandbits(64))
    outputs = {}
    for robot in plan.cameras:
        if random.random() < blindness:
            continue
        best, second = (other, shown) if random.random() < dissent else (shown, other)
        logits = numbers.normal(size=labels) - math.log(labels) - 2
        logits[second] = 0.0
        logits[best] = math.log(random.choice(odds) * random.uniform(1.0, 1.2))
        rows = logits + numbers.normal(scale=noise, size=(NOISY_OUTPUTS if noise else 1, labels))
        outputs[robot] = rows - np.log(np.exp(rows).sum(axis=1, keepdims=True))
    return outputs


def _draw_measurements(random: Random, plan: CameraPlan) -> Mapping[str, ModelOutputs]:
    """Draw each robot's measurements. All values lie round pi, where an angle wraps."""
    quantities = plan.policy.numbers
    tolerances = np.array([quantity.tolerance for quantity in quantities])
    is_angle = [quantity.is_angle for quantity in quantities]
    blindness = random.choice([0.0, 0.0, 0.2, 0.6]) if plan.scenes else 0.0
    broken = random.choice([0.0, 0.0, 0.3])
    precision = random.choice([0.05, 0.15, 0.15, 1.0])
    noise = random.choice([0.0, NUMBER_NOISE])
    numbers = np.random.default_rng(random.getrandbits(64))
    truth = math.pi + tolerances * numbers.uniform(-2, 2, len(quantities))
    outputs = {}
    for robot in plan.cameras:
        if random.random() < blindness:
            continue
        deviations = tolerances * precision * random.uniform(0.7, 1.4)
        values = truth + deviations * numbers.normal(size=len(quantities)).clip(-3, 3)
        if random.random() < broken:
            values += tolerances * random.choice([-6, 6])
        rows = values + deviations * numbers.uniform(-noise, noise, (NOISY_OUTPUTS, len(values)))
        rows = np.where(is_angle, (rows + math.pi) % math.tau - math.pi, rows)
        outputs[robot] = np.hstack([rows, np.broadcast_to(deviations, rows.shape)])
    return outputs
