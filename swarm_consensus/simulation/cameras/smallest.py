"""
Plans in which the robots read the smallest hand-written file, and may hang or wait for their disk.

The file has no policy keys. The checker gets the policy that the manual promises for it, which is
written out here, so a wrong default is a failure of the seed.
"""

from __future__ import annotations

from dataclasses import replace
from enum import Enum
from random import Random

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.estimates import Quantity
from swarm_consensus.core.decide.values.rule_names import ANY
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.radio.wire.hashes import labels_hash, numbers_hash
from swarm_consensus.simulation.cameras.plan import (
    AWAY_MAX,
    CameraPlan,
    CameraScene,
    LoopPause,
    PauseCause,
    draw_camera,
    draw_scene,
)

SUBJECT = 'sign'
LABELS = ('stop', 'go', 'yield')
PRESENCE = ('absent', 'present')
RANGE = Quantity('range', tolerance=0.5)
# The defaults suit a model that takes up to 1.3 s an image. A lost belief needs time for repairs.
CYCLE_NS_MAX = 2_600 * MILLISECOND
LOSSY_CYCLE_NS_MAX = 1_800 * MILLISECOND
RATE_HZ_MAX = 5
PAUSE_PROBABILITY = 0.6


class SmallestSubject(Enum):
    """The kinds of subject, with the keys that a user must write."""

    LABELS = f'labels: [{", ".join(LABELS)}]'
    DETECT = 'detect: person'
    DETECT_IN_ONE_PLACE = 'detect: person, same_place: true'
    NUMBERS = f'numbers: [{RANGE.name}], tolerance: {RANGE.tolerance}'


DETECTING = (SmallestSubject.DETECT, SmallestSubject.DETECT_IN_ONE_PLACE)


def smallest_file(question: SmallestSubject, level: Level, robots: int) -> str:
    """Return the text of a swarm.yaml."""
    keys = question.value
    if level is not Level.COMMITTED:
        keys += f', level: {level.name.lower()}'
    text = f'swarm: cameras\nrobots: {robots}\nsubjects:\n  {SUBJECT}: {{{keys}}}\n'
    if question in DETECTING:
        text += 'inference:\n  - {model: detector.onnx, topic: image}\n'
    return text


def promised_policy(question: SmallestSubject, level: Level, robots: int) -> Policy:
    """Return the policy that the manual states for `smallest_file`."""
    labels = LABELS if question is SmallestSubject.LABELS else PRESENCE
    policy = Policy(
        name=SUBJECT,
        labels=labels,
        labels_hash=labels_hash(labels),
        level=level,
        quorum=robots // 2 + 1,
        confidence=0.9,
        settle_ns=50 * MILLISECOND,
        deadline_ns=SECOND,
        decide_at_deadline=True,
        revise=True,
        evidence_age_max_ns=3 * SECOND,
        fusion='log_linear',
        expires_after_ns=5 * SECOND,
        correlation=0.9,
    )
    if question is SmallestSubject.DETECT:
        return replace(policy, fusion=ANY, quorum=robots, decide_at_deadline=False)
    if question is SmallestSubject.DETECT_IN_ONE_PLACE:
        return replace(policy, fusion=ANY, decide_at_deadline=False)
    if question is SmallestSubject.NUMBERS:
        fusion = 'median' if level is Level.AGREED else 'log_linear'
        hashed = numbers_hash([RANGE.name])
        return replace(policy, labels=(), labels_hash=hashed, numbers=(RANGE,), fusion=fusion)
    return policy


def draw_smallest(seed: int) -> CameraPlan:
    """Generate the plan for a seed. Twelve consecutive seeds have each question at each level."""
    random = Random(f'{seed}/smallest')
    level = list(Level)[seed % 3]
    question = list(SmallestSubject)[seed % 4]
    if question is SmallestSubject.DETECT and level is Level.AGREED:
        # That level may omit robots, so it refuses a file without `same_place`.
        question = SmallestSubject.LABELS
    count = random.choice([3, 3, 3, 3, 3, 3, 4, 5])
    loss = random.choice([0.0, 0.0, 0.0, 0.02, 0.1])
    cycle_ns_max = LOSSY_CYCLE_NS_MAX if loss else CYCLE_NS_MAX
    plan = CameraPlan(
        policy=promised_policy(question, level, count),
        subjects=(SUBJECT,),
        cameras={
            f'robot_{n + 1}': draw_camera(random, cycle_ns_max, RATE_HZ_MAX) for n in range(count)
        },
        loss=loss,
        troubled=False,
        slow_ticks=seed % 50 != 49,
        file=smallest_file(question, level, count),
    )
    pauses = [_draw_glimpse] if random.random() < PAUSE_PROBABILITY else []
    for draw_next in (draw_scene, *pauses, draw_scene):
        plan = replace(plan, scenes=(*plan.scenes, draw_next(random, plan)))
    return plan


def _draw_glimpse(random: Random, plan: CameraPlan) -> CameraScene:
    """Draw a short scene that begins a pause. The paused robots learn of it when it is over."""
    scene = draw_scene(random, plan)
    robots = random.sample(list(plan.cameras), random.choice([1, 1, AWAY_MAX]))
    end_ns = scene.begin_ns + random.randint(500, 2_500) * MILLISECOND
    pause = LoopPause(
        cause=random.choice(list(PauseCause)),
        robots=tuple(robots),
        until_ns=end_ns + random.choice([500, 2_000, 4_000, 7_000]) * MILLISECOND,
    )
    return replace(scene, end_ns=end_ns, groups=(tuple(plan.cameras),), restarted=(), pause=pause)
