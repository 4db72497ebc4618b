"""Tests of `keep` and of the limit on subjects at level `agreed`, with real runtimes."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from random import Random

import pytest
from swarm_testing.agreed_subjects import in_force, start_agreed
from swarm_testing.finding_codes import produces
from swarm_testing.seeds import rest_in_soak
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import DecisionReadResponse, ProposeResponse
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import Frame, TrafficClass
from swarm_consensus.features.agreed.protocol.census import census_of
from swarm_consensus.features.agreed.protocol.messages import Statement
from swarm_consensus.features.agreed.protocol.slots import slots
from swarm_consensus.features.agreed.runtime import feature
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.observer import Observer

KEEP_S = 4
NOTHING = (0, '')


class Consistent(Observer):
    """Checks that no robot ever fills a slot twice, and that all report the same outcomes."""

    def __init__(self) -> None:
        self._said: dict[tuple[object, ...], object] = {}

    def sent(self, now_ns: int, robot: str, frames: Sequence[Frame]) -> None:
        for frame in frames:
            if frame.header.traffic_class != TrafficClass.AGREEMENT:
                continue
            for message in MESSAGES.decode_batch(frame.batch):
                for slot, content in slots(message) if isinstance(message, Statement) else ():
                    speaker = '' if slot == ('settled',) else robot
                    where = speaker, message.subject, message.epoch, slot
                    assert self._said.setdefault(where, content) == content, where


def start(keep_s: int = KEEP_S, revise: bool = False, **changes: object) -> VirtualSwarm:
    subject = {'keep_ns': keep_s * SECOND, 'revise': revise}
    swarm = start_agreed(subject=subject, referee=Consistent(), **changes)
    swarm.run(2.0)
    return swarm


def level(swarm: VirtualSwarm, robot: str) -> feature.AgreedFeature:
    return swarm.runtime(robot).features.loaded(feature.AgreedFeature)


def held(swarm: VirtualSwarm, subject: str) -> set[tuple[int, str]]:
    return {in_force(swarm, robot, subject) for robot in swarm.running}


def decide(swarm: VirtualSwarm, robot: str, subject: str, choice: str) -> tuple[Status, int]:
    decision = swarm.wait_for(swarm.propose(robot, choice, subject), ProposeResponse).decision
    swarm.run(0.1)
    return decision.status, decision.revision


def reboot(swarm: VirtualSwarm, *robots: str) -> None:
    for robot in robots:
        swarm.world.crash(robot)
        swarm.run(0.01)
        swarm.world.start(robot)
        swarm.run(0.01)


def test_instance_is_forgotten_on_disk_and_starts_again_at_revision_1() -> None:
    swarm = start()
    for subject in ('goal', 'goal/a'):
        decide(swarm, 'r1', subject, 'x')
    swarm.run(KEEP_S)
    assert held(swarm, 'goal/a') == {(1, 'x')}
    for _ in range(KEEP_S):
        # A read runs an epoch, but is not a use.
        swarm.read('r2', 'goal/a')
        swarm.run(1.0)
    reboot(swarm, *swarm.robots)
    assert (held(swarm, 'goal/a'), held(swarm, 'goal')) == ({NOTHING}, {(1, 'x')})
    assert decide(swarm, 'r2', 'goal/a', 'y') == (Status.DECIDED, 1)
    assert all(swarm.decisions(robot)[-1].latency_s > 0 for robot in swarm.robots)
    (read,) = swarm.wait_for(swarm.read('r3', 'goal/a'), DecisionReadResponse).decisions
    assert (read.revision, read.choice) == (1, 'y')


@pytest.mark.parametrize('reused', [False, True])
def test_robot_that_was_off_forgets_and_can_reuse_the_name_at_once(reused: bool) -> None:
    swarm = start()
    for subject, choice in (('goal/a', 'w'), ('goal/a', 'x'), ('goal/b', 'x')):
        decide(swarm, 'r1', subject, choice)
    swarm.world.crash('r4')
    swarm.run(2 * KEEP_S)
    if reused:
        decide(swarm, 'r1', 'goal/a', 'y')
    swarm.world.crash('r3')
    swarm.world.start('r4')
    assert decide(swarm, 'r4', 'goal/a', 'z') == (Status.DECIDED, 1 + reused)
    swarm.run(1.0)
    assert held(swarm, 'goal/b') == {NOTHING}
    assert len({level(swarm, robot).state_hash for robot in swarm.running}) == 1


def test_reboots_do_not_restart_the_time() -> None:
    swarm = start()
    decide(swarm, 'r1', 'goal/a', 'x')
    for _ in range(4):
        swarm.run(KEEP_S - 0.5)
        reboot(swarm, 'r1', 'r2')
    assert held(swarm, 'goal/a') == {NOTHING}


@pytest.mark.parametrize('revise', [False, True])
def test_evidence_of_one_robot_keeps_an_instance_without_its_ballot(revise: bool) -> None:
    swarm = start(revise=revise)
    level(swarm, 'r4').agreement.vote_in_census = lambda census, unused: False
    for robot in swarm.robots:
        swarm.believe(robot, 0.9, 0.05, 0.05, subject='animal/a')
    for _ in range(3):
        swarm.run(KEEP_S - 0.1)
        assert held(swarm, 'animal/a') == {(1, 'cat')}
        swarm.believe('r4', 0.9, 0.05, 0.05, subject='animal/a')
    swarm.run(2 * KEEP_S + 1)
    assert held(swarm, 'animal/a') == {NOTHING}
    for robot in swarm.robots:
        swarm.believe(robot, 0.05, 0.9, 0.05, subject='animal/a')
    swarm.run(1.0)
    assert held(swarm, 'animal/a') == {(1, 'dog')}


def test_liar_that_runs_censuses_neither_removes_nor_blocks_an_instance() -> None:
    swarm = start(keep_s=60)
    liar, census = level(swarm, 'r4').agreement, census_of('goal/a')
    swarm.every(0.02, lambda: liar.vote_in_census(census, ['goal/a']))
    swarm.run(1.0)
    assert decide(swarm, 'r1', 'goal/a', 'x') == (Status.DECIDED, 1)
    swarm.run(3.0)
    assert 4 <= liar.latest_outcome(census)[0] <= 10
    assert held(swarm, 'goal/a') == {(1, 'x')}


@produces('agreed-subjects-full')
def test_finding_comes_early_and_new_subjects_are_refused_at_the_limit(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    real = feature.agreement_config
    monkeypatch.setattr(
        feature, 'agreement_config', lambda *args: replace(real(*args), subjects_max=4)
    )
    swarm = start(keep_s=0)
    severities = []
    for number in range(4):
        decide(swarm, 'r1', f'goal/{number}', 'x')
        findings = level(swarm, 'r2').findings(swarm.world.now_ns)
        severities.append([x.severity for x in findings if x.code == 'agreed-subjects-full'])
    assert severities == [[], ['warning'], ['warning'], ['error']]
    proposed = swarm.wait_for(swarm.propose('r2', 'x', 'goal/new'), ProposeResponse).decision
    read = swarm.wait_for(swarm.read('r2', 'goal/new'), DecisionReadResponse)
    swarm.believe('r2', 0.9, 0.05, 0.05, subject='animal/new')
    swarm.run(2.0)
    for refusal in (proposed, read, swarm.decisions('r2')[-1]):
        assert refusal.status is Status.REFUSED
        assert '4 subjects' in refusal.reason and '`keep`' in refusal.reason
    assert decide(swarm, 'r2', 'goal/0', 'y') == (Status.DECIDED, 2)


@pytest.mark.slow
@pytest.mark.parametrize('seed', rest_in_soak([1, 2]))
def test_all_instances_are_forgotten_after_seeded_faults(seed: int) -> None:
    lies = seed % 2 == 0
    swarm = start(
        1, seed % 4 > 1, robots=3 + lies, seed=seed, faults=Faults(loss=0.1), lies=lies, keyed=lies
    )
    random = Random(seed)
    for _ in range(80):
        number, draw = random.randrange(8), random.random()
        if draw < 0.4:
            swarm.propose(random.choice(swarm.running), random.choice('xy'), f'goal/{number}')
        elif draw < 0.5:
            swarm.read(random.choice(swarm.running), f'goal/{number}')
        elif draw < 0.85:
            for robot in swarm.running:
                swarm.believe(robot, 0.9, 0.05, 0.05, subject=f'animal/{number}')
        else:
            heal(swarm)
            victim, *others = random.sample(swarm.robots, len(swarm.robots))
            if draw < 0.93:
                swarm.world.crash(victim)
            else:
                swarm.world.network.split([(victim,), others])
        swarm.run(random.random() * 0.7)
    heal(swarm)
    swarm.run(3.0)
    levels = [level(swarm, robot) for robot in swarm.robots]

    def is_empty() -> bool:
        is_busy = any(own.agreement.subject_count or not own.idle for own in levels)
        return not is_busy and len({own.state_hash for own in levels}) == 1

    swarm.run_until(is_empty, 40.0)
    assert not any(own.accusations.accused or own.subjects.decided for own in levels)
    first = [made.subject for made in swarm.decisions('r1') if made.revision == 1]
    assert len(first) > len(set(first)) > 8


def heal(swarm: VirtualSwarm) -> None:
    swarm.world.network.mend()
    for robot in swarm.robots:
        if not swarm.world.up(robot):
            swarm.world.start(robot)
