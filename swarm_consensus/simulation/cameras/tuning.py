"""The operator of a run whose policy comes from the log, and the check of each robot's policy."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
import json
from random import Random

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.features.tuning.messages import TuningRequest
from swarm_consensus.features.tuning.protocol import TuningAction
from swarm_consensus.simulation.cameras.plan import TROUBLED_NS, CameraPlan
from swarm_consensus.simulation.checks.facts import InvariantBroken
from swarm_consensus.simulation.probe import Probe
from swarm_consensus.simulation.world import World


def schedule_tunings(world: World, plan: CameraPlan, random: Random) -> None:
    """Tune the plan's policy before the first scene, and again while each scene changes."""

    def tune(time_ns: int, policy: Policy) -> None:
        world.at(time_ns, partial(world.put, random.choice(world.robots), _request(policy)))

    # The first requests are refused, until there is a leader.
    for time_ns in range(SECOND, plan.scenes[0].begin_ns, SECOND):
        tune(time_ns, plan.policy)
    for number, scene in enumerate(plan.scenes, start=1):
        # The robots switch with open subjects, and the expected answers stay the same.
        settle_ns = plan.policy.settle_ns - number * MILLISECOND
        time_ns = scene.begin_ns + random.randrange(TROUBLED_NS)
        tune(time_ns, replace(plan.policy, settle_ns=settle_ns))


def check_policy(robot: Probe, plan: CameraPlan) -> None:
    """Raise `InvariantBroken` unless a robot uses the tuned policy, even right after a boot."""
    policy = robot.policy(plan.policy.name)
    if policy is None or replace(policy, settle_ns=plan.policy.settle_ns) != plan.policy:
        raise InvariantBroken('tuning', f'{robot.name} uses {policy}')
    tuning = robot.tuning(plan.policy.name)
    # Each tuning shortens `settle`. After a boot, a robot's policy may be ahead of its applied log.
    settle_s = None if tuning is None else tuning.settle
    if settle_s is not None and policy.settle_ns > round(settle_s * SECOND):
        raise InvariantBroken('tuning', f'{robot.name} has applied {tuning}, but uses {policy}')


def _request(policy: Policy) -> TuningRequest:
    keys = {
        'confidence': policy.confidence,
        'correlation': policy.correlation,
        'quorum': policy.quorum,
        'settle': policy.settle_ns / SECOND,
        'deadline': policy.deadline_ns / SECOND,
        'on_deadline': 'decide' if policy.decide_at_deadline else 'give_up',
        'evidence_age_max': policy.evidence_age_max_ns / SECOND,
    }
    if policy.numbers:
        del keys['confidence']
    subjects = json.dumps({policy.name: keys}).encode()
    return TuningRequest(0, TuningAction.TUNE, subjects, request_id='', timeout_ns=SECOND)
