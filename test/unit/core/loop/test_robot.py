"""Tests of several full runtimes on virtual time, from beliefs to decisions."""

from __future__ import annotations

from random import Random

import pytest
from swarm_testing.seeds import seeds
from swarm_testing.virtual_swarm import VirtualSwarm, names, policy

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import (
    BeliefSeen,
    DecideProgress,
    DecisionReadResponse,
)
from swarm_consensus.core.decide.values.types import Level, Status
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import NameTaken, Notice
from swarm_consensus.simulation.network import Faults


@pytest.mark.parametrize('robots', [1, 3, 5])
def test_beliefs_become_one_committed_decision_on_all_robots(robots: int) -> None:
    """Every robot publishes the same decision once, with all voters behind it."""
    swarm = VirtualSwarm(robots)
    swarm.elect()
    for robot in swarm.robots:
        swarm.believe(robot, 0.85, 0.1, 0.05)
    swarm.run(1.0)
    decisions = [swarm.decisions(robot) for robot in swarm.robots]
    assert all(len(d) == 1 for d in decisions)
    first = decisions[0][0]
    assert (first.choice, first.status, first.level) == ('cat', Status.DECIDED, Level.COMMITTED)
    assert first.voters == swarm.robots
    told = {(d[0].index, d[0].choice, d[0].revision) for d in decisions}
    assert told == {(first.index, 'cat', 1)}
    assert all(d[0].latency_s < 0.1 for d in decisions)
    assert len(set(swarm.digests().values())) == 1


@pytest.mark.slow
@pytest.mark.soak
def test_swarm_of_100_robots_decides() -> None:
    """The largest supported swarm decides without exceeding any wire limit."""
    swarm = VirtualSwarm(100, crowd=True)
    swarm.elect()
    key = swarm.propose('r100', 'all of us')
    swarm.run(1.0)
    decision = swarm.decision_for(key)
    assert decision is not None
    assert decision.status is Status.DECIDED
    assert {d.choice for robot in swarm.robots for d in swarm.decisions(robot)} == {'all of us'}


def test_combined_weak_evidence_reaches_decision() -> None:
    """Robots that are each too uncertain decide together, and two outvote the third."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    swarm.believe('r1', 0.62, 0.19, 0.19)
    swarm.believe('r2', 0.75, 0.15, 0.10)
    swarm.believe('r3', 0.30, 0.40, 0.30)
    swarm.run(2.0)
    (decision,) = swarm.decisions('r2')
    assert decision.choice == 'cat'
    expected = 0.62 * 0.75 * 0.3
    rest = 0.19 * 0.15 * 0.4 + 0.19 * 0.1 * 0.3
    assert decision.confidence == pytest.approx(expected / (expected + rest))


def test_leader_without_evidence_decides_from_peer_evidence() -> None:
    swarm = VirtualSwarm(3)
    leader = swarm.elect()
    others = [robot for robot in swarm.robots if robot != leader]
    for robot in others:
        swarm.believe(robot, 0.9, 0.05, 0.05, subject='animal/1')
    swarm.run(1.0)
    assert [d.choice for d in swarm.decisions(leader)] == ['cat']


def test_followers_propose_decision_if_leader_does_not(monkeypatch) -> None:
    """Followers propose a decision if the leader does not evaluate the evidence."""
    swarm = VirtualSwarm(3)
    leader = swarm.elect()
    runtime = swarm.world.runtime(leader)
    monkeypatch.setattr(runtime._core.coordinator, 'evaluate', lambda *_: ([], []))
    for robot in swarm.robots:
        swarm.believe(robot, 0.9, 0.05, 0.05, subject='animal/1')
    config = runtime._core.config
    swarm.run(config.propose_patience_ns * 1e-9)
    assert not swarm.decisions(leader)
    # Allow one tick to evaluate the evidence, one to detect the timeout, and the radio delay.
    swarm.run(2.5 * config.tick_ns * 1e-9)
    (decision,) = swarm.decisions(leader)
    assert decision.choice == 'cat' and decision.proposer != leader


def test_read_sees_acknowledged_proposal_from_any_robot() -> None:
    """A read at any robot sees a proposal that was acknowledged before it."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    for number, robot in enumerate(swarm.robots, start=1):
        key = swarm.propose(robot, f'choice {number}', value=bytes([number]))
        swarm.run(0.5)
        answer = swarm.decision_for(key)
        assert answer is not None
        assert (answer.status, answer.revision) == (Status.DECIDED, number)
        for reader in swarm.robots:
            read = swarm.read(reader, 'target')
            swarm.run(0.3)
            found = swarm.response(read, DecisionReadResponse)
            assert found is not None
            assert [d.choice for d in found.decisions] == [f'choice {number}']
    log = swarm.read('r1')
    swarm.run(0.3)
    result = swarm.response(log, DecisionReadResponse)
    assert result is not None
    assert [d.value for d in result.decisions] == [b'\1', b'\2', b'\3']


def test_proposal_honors_expected_revision_and_request_id() -> None:
    """A failed compare-and-set returns the current decision; a duplicate is applied once."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    one = swarm.propose('r1', 'x', expected=0, request_id='same')
    swarm.run(0.5)
    two = swarm.propose('r2', 'y', expected=0)
    again = swarm.propose('r3', 'x', expected=0, request_id='same')
    swarm.run(0.5)
    first, refused, repeated = (swarm.decision_for(key) for key in (one, two, again))
    assert first is not None and refused is not None and repeated is not None
    assert refused.status is Status.REFUSED
    assert (refused.choice, refused.revision) == ('x', 1)
    assert repeated.status is Status.DECIDED
    assert repeated.index == first.index


@pytest.mark.parametrize('robot', ['r1', 'r2', 'r3'])
@pytest.mark.parametrize('choice', ['x', 'y'])
def test_duplicate_request_gets_first_outcome(robot: str, choice: str) -> None:
    """Any robot answers a duplicate request with the first outcome, even if its choice differs."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    one = swarm.propose(robot, 'x', request_id='same')
    swarm.run(0.5)
    again = swarm.propose(robot, choice, request_id='same')
    swarm.run(0.1)
    first, repeated = swarm.decision_for(one), swarm.decision_for(again)
    assert first is not None and repeated is not None
    assert (repeated.status, repeated.choice) == (Status.DECIDED, 'x')
    assert (repeated.index, repeated.revision) == (first.index, 1)


@pytest.mark.parametrize(
    ('subject', 'choice', 'value', 'reason'),
    [
        ('', 'x', b'', 'subject is empty'),
        (' \t', 'x', b'', 'subject is empty'),
        ('animal', 'cow', b'', "'cow' is not a label of subject 'animal' (cat, dog, fox)"),
        ('target', 'x', b'v' * 40_000, 'value_bytes_max'),
        ('target', 'x' * 300, b'', 'at most 256 are allowed'),
        ('mood', 'good', b'', 'decided from beliefs only'),
    ],
)
def test_invalid_proposals_are_refused_with_reason(
    subject: str, choice: str, value: bytes, reason: str
) -> None:
    """The robot that receives an invalid proposal refuses it immediately."""
    fused = policy(3, name='mood', level=Level.FUSED)
    swarm = VirtualSwarm(3, policies=[policy(3), fused])
    swarm.elect()
    answer = swarm.decision_for(swarm.propose('r1', choice, subject, value=value))
    assert answer is not None
    assert answer.status is Status.REFUSED
    assert reason in answer.reason


@pytest.mark.slow
def test_minority_reports_no_quorum_and_recovers() -> None:
    """An isolated minority reports NO_QUORUM, and catches up when the partition heals."""
    swarm = VirtualSwarm(5, policies=[policy(5, quorum=1)])
    swarm.elect()
    majority, minority = swarm.robots[:3], swarm.robots[3:]
    swarm.world.network.split([majority, minority])
    swarm.run(3.0)
    assert not swarm.status('r5').status.has_quorum
    assert swarm.status('r5').status.alive == minority
    proposal = swarm.propose('r5', 'alone', timeout=1.0)
    read = swarm.read('r4', timeout=1.0)
    stale = swarm.read('r4', linearizable=False)
    wait = swarm.decide('r5', timeout=1.0)
    swarm.believe('r5', 0.9, 0.05, 0.05)
    kept = swarm.propose('r1', 'together')
    swarm.run(2.0)
    refused, unread, waited = (
        swarm.decision_for(proposal),
        swarm.response(read, DecisionReadResponse),
        swarm.decision_for(wait),
    )
    assert refused is not None and refused.status is Status.NO_QUORUM
    assert unread is not None and unread.status is Status.NO_QUORUM
    assert swarm.response(stale, DecisionReadResponse) is not None
    assert waited is not None and waited.status is Status.NO_QUORUM
    assert [d.status for d in swarm.decisions('r5')] == [Status.NO_QUORUM]
    done = swarm.decision_for(kept)
    assert done is not None and done.status is Status.DECIDED
    swarm.world.network.heal()
    swarm.run(4.0)
    assert len(set(swarm.digests().values())) == 1
    assert 'together' in [d.choice for d in swarm.decisions('r5')]
    assert 'alone' not in [d.choice for d in swarm.decisions('r5')]


@pytest.mark.slow
def test_leader_crash_loses_no_acknowledged_proposal() -> None:
    """Acknowledged proposals reach every robot, including the restarted leader."""
    swarm = VirtualSwarm(5)
    leader = swarm.elect()
    keys = [swarm.propose(robot, f'before {robot}') for robot in swarm.robots]
    swarm.run(0.5)
    swarm.world.crash(leader)
    after = [swarm.propose(r, f'after {r}', timeout=5.0) for r in swarm.robots if r != leader]
    swarm.run(5.0)
    assert all((d := swarm.decision_for(k)) and d.status is Status.DECIDED for k in keys + after)
    swarm.world.start(leader)
    swarm.run(2.0)
    assert len(set(swarm.digests().values())) == 1
    read = swarm.read(leader)
    swarm.run(0.5)
    result = swarm.response(read, DecisionReadResponse)
    assert result is not None
    assert len(result.decisions) == 9


def test_fused_level_decides_in_every_partition() -> None:
    """Each partition decides on its own and reports which robots contributed."""
    swarm = VirtualSwarm(4, policies=[policy(4, level=Level.FUSED, quorum=1, settle_ns=0)])
    swarm.run(1.0)
    swarm.world.network.split([('r1', 'r2'), ('r3', 'r4')])
    for robot in ('r1', 'r2'):
        swarm.believe(robot, 0.9, 0.05, 0.05)
    for robot in ('r3', 'r4'):
        swarm.believe(robot, 0.05, 0.9, 0.05)
    swarm.run(0.5)
    left, right = swarm.decisions('r1')[-1], swarm.decisions('r4')[-1]
    assert (left.choice, left.voters, left.level) == ('cat', ('r1', 'r2'), Level.FUSED)
    assert (right.choice, right.voters) == ('dog', ('r3', 'r4'))
    assert left.index == 0


def test_revise_policy_controls_whether_new_evidence_changes_decision() -> None:
    """Only evidence for a different label causes a new decision."""
    revised = policy(3, name='weather', revise=True)
    swarm = VirtualSwarm(3, policies=[policy(3), revised])
    swarm.elect()
    for probabilities in ((0.9, 0.05, 0.05), (0.8, 0.1, 0.1), (0.05, 0.9, 0.05)):
        for robot in swarm.robots:
            swarm.believe(robot, *probabilities)
            swarm.believe(robot, *probabilities, subject='weather')
        swarm.run(2.0)
    assert [(d.revision, d.choice) for d in swarm.decisions('r1') if d.subject == 'animal'] == [
        (1, 'cat')
    ]
    assert [(d.revision, d.choice) for d in swarm.decisions('r1') if d.subject == 'weather'] == [
        (1, 'cat'),
        (2, 'dog'),
    ]


@pytest.mark.slow
@pytest.mark.parametrize('level', [Level.COMMITTED, Level.FUSED])
@pytest.mark.parametrize('revise', [False, True])
@pytest.mark.parametrize('sure', ['cat', 'dog'])
def test_confident_evidence_replaces_low_confidence_decision(
    level: Level, revise: bool, sure: str
) -> None:
    """Confident evidence replaces a low-confidence decision, even for the same label."""
    swarm = VirtualSwarm(3, policies=[policy(3, level=level, revise=revise)])
    swarm.elect()
    chances = (0.9, 0.05, 0.05) if sure == 'cat' else (0.05, 0.9, 0.05)
    for beliefs in ((0.36, 0.32, 0.32),) * 6 + (chances,) * 2:
        for robot in swarm.robots:
            swarm.believe(robot, *beliefs)
        swarm.run(0.5)
    told = [(d.status, d.choice) for d in swarm.decisions('r1')]
    assert told[0] == (Status.LOW_CONFIDENCE, 'cat')
    assert told[-1] == (Status.DECIDED, sure)
    if level is Level.COMMITTED:
        assert len(told) == 2


def test_revise_never_keeps_first_low_confidence_decision() -> None:
    swarm = VirtualSwarm(3)
    swarm.elect()
    for beliefs in ((0.4, 0.3, 0.3), (0.3, 0.4, 0.3)):
        for robot in swarm.robots:
            swarm.believe(robot, *beliefs)
        swarm.run(2)
    assert [(d.status, d.choice) for d in swarm.decisions('r1')] == [(Status.LOW_CONFIDENCE, 'cat')]


def test_too_little_evidence_is_undecided_with_the_reason() -> None:
    """With evidence from only one of three robots, UNDECIDED is reported once at the deadline."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    swarm.believe('r1', 0.9, 0.05, 0.05)
    wait = swarm.decide('r2', timeout=3.0)
    swarm.run(4.0)
    (told,) = swarm.decisions('r1')
    assert told.status is Status.UNDECIDED
    assert 'evidence of 1 robot;' in told.reason
    answer = swarm.decision_for(wait)
    assert answer is not None
    assert answer.status is Status.UNDECIDED
    assert any(o.view.robots == ('r1',) for o in swarm.outputs('r2', DecideProgress))


def test_full_disk_stops_the_log_and_loses_nothing() -> None:
    """A robot with a full disk warns and refuses until there is space; the others continue."""
    swarm = VirtualSwarm(3)
    leader = swarm.elect()
    victim = next(robot for robot in swarm.robots if robot != leader)
    swarm.world.disk(victim).full = True
    first = swarm.propose(leader, 'while full')
    swarm.run(1.0)
    done = swarm.decision_for(first)
    assert done is not None and done.status is Status.DECIDED
    refused = swarm.decision_for(swarm.propose(victim, 'no'))
    assert refused is not None
    assert (refused.status, refused.reason) == (Status.REFUSED, 'the disk of this robot is full')
    assert sum('the log has stopped' in n.text for n in swarm.outputs(victim, Notice)) == 1
    swarm.world.disk(victim).full = False
    swarm.run(2.0)
    assert any('disk space is available' in n.text for n in swarm.outputs(victim, Notice))
    assert len(set(swarm.digests().values())) == 1


def twins(pause_ns: int, probe_ns: int = SECOND) -> list[tuple[int, str, str]]:
    """Start two robots named r1, `pause_ns` apart; return the refusals."""
    refused: list[tuple[int, str, str]] = []

    def listen(time_ns: int, place: str, output: object) -> None:
        if isinstance(output, NameTaken):
            refused.append((time_ns, place, output.reason))

    config = RuntimeConfig('zoo', 'r1', names(1), (), name_probe_ns=probe_ns)
    swarm = VirtualSwarm([config], seed=3)
    swarm.listen(listen)
    world = swarm.world
    world.at(pause_ns, lambda: world.add(config, 'second r1'))
    world.run(pause_ns + 5 * SECOND)
    return refused


@pytest.mark.parametrize('pause_ms', [1, 200, 950, 1001, 5000])
def test_one_of_two_robots_with_same_name_is_refused(pause_ms: int) -> None:
    """A newcomer yields to an active robot; if both are probing, exactly one is refused."""
    refused = twins(pause_ms * MILLISECOND)
    assert len(refused) == 1
    _, place, reason = refused[0]
    assert "another robot named 'r1' is in swarm 'zoo'" in reason
    if pause_ms > 1000:
        assert place == 'second r1'


def test_refused_duplicate_name_does_not_evict_original_robot() -> None:
    """Peers keep accepting the original robot, although the duplicate booted later."""
    swarm = VirtualSwarm(3, name_probe_ns=SECOND)
    leader = swarm.elect()
    config = RuntimeConfig('zoo', leader, names(3), ())
    swarm.world.add(config, 'namesake')
    swarm.run(2.0)
    swarm.world.crash('namesake')
    swarm.world.start('namesake')
    swarm.run(2.0)
    assert len(swarm.outputs('namesake', NameTaken)) == 2
    assert not swarm.outputs(leader, NameTaken)
    assert swarm.leader == leader
    for robot in swarm.robots:
        key = swarm.propose(robot, robot)
        swarm.run(0.5)
        answer = swarm.decision_for(key)
        assert answer is not None and answer.status is Status.DECIDED


def test_peers_report_name_conflict_to_newcomer() -> None:
    """Discovery can be slow, so a peer that hears both robots reports the duplicate name."""
    swarm = VirtualSwarm(3, name_probe_ns=SECOND)
    leader = swarm.elect()
    swarm.world.network.cut_one_way(leader, 'namesake')
    swarm.world.network.cut_one_way('namesake', leader)
    swarm.world.add(RuntimeConfig('zoo', leader, names(3), ()), 'namesake')
    swarm.run(2.0)
    assert len(swarm.outputs('namesake', NameTaken)) == 1
    assert not swarm.outputs(leader, NameTaken)
    assert swarm.leader == leader


def test_isolated_robot_probes_its_name_longer_before_serving() -> None:
    """An isolated robot probes longer in case its peers are late, then serves requests."""
    swarm = VirtualSwarm(3, name_probe_ns=SECOND)
    swarm.world.network.split([['r1'], ['r2', 'r3']])
    swarm.run(3.0)
    early = swarm.propose('r1', 'a', timeout=0.5)
    assert swarm.decision_for(early) is None
    swarm.run(3.0)
    answer = swarm.decision_for(early)
    assert answer is not None and answer.status is Status.NO_QUORUM


@pytest.mark.slow
@pytest.mark.soak
def test_fast_reboot_causes_no_name_conflict() -> None:
    """In-flight frames of the previous boot are not mistaken for a duplicate name."""
    faults = Faults(delay_max_ns=200 * MILLISECOND)
    for seed in range(20):
        swarm = VirtualSwarm(3, seed, faults, name_probe_ns=SECOND)
        victim = swarm.elect()
        swarm.world.crash(victim)
        swarm.world.start(victim)
        swarm.run(5.0)
        assert not swarm.outputs(victim, NameTaken), f'seed {seed}'


@pytest.mark.slow
@pytest.mark.parametrize('lots_ms', [(700,), (400, 600, 800)])
def test_delayed_frames_of_previous_boot_cause_no_name_conflict(lots_ms: tuple[int, ...]) -> None:
    """Frames of the last boot that a congested link delivers during name probing are ignored."""
    for seed in range(10):
        swarm = VirtualSwarm(3, seed, name_probe_ns=SECOND)
        victim = swarm.elect()
        for delay_ms in lots_ms:
            delay_ns = delay_ms * MILLISECOND
            swarm.world.network.faults = Faults(delay_min_ns=delay_ns, delay_max_ns=delay_ns)
            swarm.run(0.1)
        swarm.world.crash(victim)
        swarm.world.network.faults = Faults()
        swarm.world.start(victim)
        swarm.run(5.0)
        assert not swarm.outputs(victim, NameTaken), f'seed {seed}'


def test_name_conflict_between_active_robots_stops_exactly_one() -> None:
    """If two active robots with the same name meet, as after a partition, exactly one stays."""
    assert len(twins(SECOND, probe_ns=0)) == 1


def test_beliefs_before_the_election_are_decided_after_it() -> None:
    """Evidence that arrives before a leader is elected is not lost."""
    swarm = VirtualSwarm(3)
    for robot in swarm.robots:
        swarm.believe(robot, 0.9, 0.05, 0.05)
    swarm.run(4.0)
    assert [d.choice for d in swarm.decisions('r1') if d.status.answered] == ['cat']


def test_overlong_subject_is_dropped_and_counted() -> None:
    """An overlong subject name is dropped and counted, and the robot keeps running."""
    swarm = VirtualSwarm(1)
    swarm.elect()
    swarm.believe('r1', 0.9, 0.05, 0.05, subject='animal/' + 'x' * 300)
    swarm.believe('r1', 0.9, 0.05, 0.05)
    swarm.run(2.0)
    assert [d.subject for d in swarm.decisions('r1')] == ['animal']
    assert swarm.status('r1').status.evidence_dropped == {'SUBJECT_TOO_LONG': 1}


@pytest.mark.slow
def test_same_seed_produces_same_outputs() -> None:
    """Two runs with the same seed produce the same outputs at the same times."""

    def told(seed: int) -> list[str]:
        faults = Faults(loss=0.2, duplication=0.2, delay_max_ns=30 * MILLISECOND)
        swarm = VirtualSwarm(4, seed=seed, faults=faults)
        for n in range(20):
            swarm.world.put(
                swarm.robots[n % 4], BeliefSeen(f'animal/{n // 4}', 0, (-0.1, -2.0, -3.0), 0)
            )
            swarm.run(0.2)
        swarm.run(3.0)
        return [repr(item) for item in swarm.told]

    assert told(5) == told(5)
    assert told(5) != told(6)


@pytest.mark.slow
@seeds(25, costly=True)
def test_random_faults_neither_lose_nor_duplicate_proposals(seed: int) -> None:
    """
    All robots agree once loss, delay, partitions and crashes under load have ended.

    Each acknowledged proposal is in the log once. No robot publishes two decisions for one
    revision, and no two robots publish different ones.
    """
    draw = Random(seed)
    faults = Faults(
        loss=draw.choice([0.0, 0.1, 0.3]),
        duplication=draw.choice([0.0, 0.2]),
        delay_max_ns=draw.choice([1, 20, 80]) * MILLISECOND,
    )
    swarm = VirtualSwarm(draw.choice([3, 5]), seed=seed, faults=faults)
    keys = []
    for n in range(30):
        event = draw.random()
        robot = draw.choice(swarm.robots)
        up = [r for r in swarm.robots if swarm.world.up(r)]
        if event < 0.15 and len(up) > 1:
            swarm.world.crash(robot)
        elif event < 0.35:
            if not swarm.world.up(robot):
                swarm.world.start(robot)
        elif event < 0.45:
            cut = draw.sample(swarm.robots, draw.randint(1, len(swarm.robots) - 1))
            swarm.world.network.split([cut, [r for r in swarm.robots if r not in cut]])
        elif event < 0.6:
            swarm.world.network.heal()
        for r in up:
            if draw.random() < 0.7:
                swarm.believe(r, 0.8, 0.1, 0.1, subject=f'animal/{n}')
        keys.append((n, swarm.propose(robot, f'choice {n}', subject=f'target {n}')))
        swarm.run(draw.choice([0.05, 0.3, 1.0]))
    swarm.world.network.heal()
    swarm.world.network.faults = Faults()
    for robot in swarm.robots:
        if not swarm.world.up(robot):
            swarm.world.start(robot)
    swarm.run(8.0)
    digests = swarm.digests()
    assert len(set(digests.values())) == 1, f'seed {seed}: {digests}'
    read = swarm.read('r1')
    swarm.run(1.0)
    result = swarm.response(read, DecisionReadResponse)
    assert result is not None and result.status is Status.DECIDED, f'seed {seed}'
    in_log = {d.index: d for d in result.decisions}
    for n, key in keys:
        answer = swarm.decision_for(key)
        if answer is not None and answer.status is Status.DECIDED:
            assert in_log[answer.index].choice == f'choice {n}', f'seed {seed}'
            copies = [d for d in in_log.values() if d.subject == f'target {n}']
            assert len(copies) == 1, f'seed {seed}: {copies}'
    for robot in swarm.robots:
        for made in swarm.decisions(robot):
            if made.status.answered:
                stored = in_log[made.index]
                assert (stored.subject, stored.choice) == (made.subject, made.choice), (
                    f'seed {seed}'
                )
    assert len({(d.subject, d.revision) for d in in_log.values()}) == len(in_log), f'seed {seed}'
