"""Recovery in the simulation: survivors follow, and old voters change nothing and are fenced."""

from __future__ import annotations

from contextlib import closing, suppress
from random import Random

import pytest
from swarm_testing.agreed_subjects import policies
from swarm_testing.keyed_swarm import OPERATOR, swarm_keys
from swarm_testing.seeds import seeds
from swarm_testing.virtual_stations import StationDriver
from swarm_testing.virtual_swarm import VirtualSwarm, names

from swarm_consensus.core.base.records import INDEX_GAP
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.health.robot.robot_findings import robot_findings
from swarm_consensus.core.log.fence_messages import GenerationNews
from swarm_consensus.core.log.founding import found_generation
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.loop.values.events import FrameArrived, Notice
from swarm_consensus.core.members.messages import VoterChangeResponse
from swarm_consensus.core.radio.framer import Framer
from swarm_consensus.core.radio.keys.signing import Signer
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.frame import FrameCounters
from swarm_consensus.core.radio.wire.hashes import recovery_hash, swarm_hash
from swarm_consensus.core.storage.generation import (
    Generation,
    restored_generation,
    stored_generation,
)
from swarm_consensus.core.storage.memory import DurabilityPoint, SimulatedCrash
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.fleet.tasks.messages import TaskRequest
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.features.keyvalue.messages import KeyValueResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.features.shared_state.messages import (
    SharedReadRequest,
    SharedReadResponse,
    SharedRequest,
)
from swarm_consensus.features.shared_state.protocol.operations import Action, SharedOperation
from swarm_consensus.features.stop.messages import StopRequest, StopResponse
from swarm_consensus.operations.recovery.plan import RecoveryError, plan_recovery
from swarm_consensus.operations.recovery.rewriting import join, recover
from swarm_consensus.operations.recovery.survivors import HeardSurvivors, stored_survivor
from swarm_consensus.simulation.network import Faults

NUMBER = 1_800_000_000_000
BYZANTINE = {'policies': policies(4), 'agreed_faults': 1, 'agreed_lies': True}


def stored(swarm, robot):
    with closing(swarm.world.disk(robot).open()) as storage:
        return storage.load()


def recover_from(swarm, robot, others=(), number=NUMBER, **options):
    """Do what `swarm recover` does to the disk of a stopped robot."""
    content = stored(swarm, robot)
    plan = plan_recovery(robot, content, others, allowed=swarm.robots, now_ms=number, **options)
    with closing(swarm.world.disk(robot).open()) as storage:
        recover(storage, content, plan)
    return plan.generation


def codes(swarm, robot):
    return [each.code for each in robot_findings(swarm.status(robot).status)]


def until(swarm, condition, seconds=90):
    for _ in range(seconds * 4):
        if condition():
            return
        swarm.run(0.25)
    raise AssertionError((swarm.digests(), {r: codes(swarm, r) for r in swarm.robots}))


def put(swarm, robot, name):
    """Write a key, and retry until that is acknowledged; return its log index."""
    for _ in range(30):
        key = swarm.change(robot, Put(name, b'x'))
        until(swarm, lambda key=key: swarm.response(key, KeyValueResponse))
        if (response := swarm.response(key, KeyValueResponse)).status is Status.DECIDED:
            return response.result.index
    raise AssertionError(f'{robot} cannot write: {response}')


def keys_of(swarm, robot):
    page = swarm.world.runtime(robot).state.keyvalue.range('', '', 1000, 1 << 20)
    return {item.key for item in page.items}


def share(swarm, robot, name):
    swarm.world.put(robot, SharedRequest(0, SharedOperation(Action.ADD, name, b'x'), SECOND))


def shared_of(swarm, robot):
    swarm.world.put(robot, SharedReadRequest(0, '', count_max=100))
    until(swarm, lambda: swarm.outputs(robot, SharedReadResponse))
    return {item.key for item in swarm.outputs(robot, SharedReadResponse)[-1].items}


def stops_of(swarm, robot):
    swarm.world.put(robot, StopRequest(0, False, 0))
    swarm.run(0.1)
    return swarm.outputs(robot, StopResponse)[-1].stops


def crash(swarm, *robots):
    for robot in robots:
        swarm.world.crash(robot)


def start(swarm, *robots):
    for robot in robots:
        swarm.world.start(robot)


def recovered(robots=3, **settings):
    """Return a swarm in which only r1 runs, after its recovery."""
    swarm = VirtualSwarm(robots, **settings)
    put(swarm, 'r1', 'before')
    swarm.run(1)
    crash(swarm, *swarm.robots)
    recover_from(swarm, 'r1')
    start(swarm, 'r1')
    put(swarm, 'r1', 'after')
    return swarm


def all_vote(swarm):
    statuses = [swarm.status(robot).status for robot in swarm.robots]
    return all(
        len(each.voters) == len(statuses) and each.has_quorum and not each.changing_membership
        for each in statuses
    )


def fenced(swarm, *robots):
    return all(codes(swarm, robot) == ['fenced'] for robot in robots)


@pytest.mark.slow
@pytest.mark.parametrize(('robots', 'surviving'), [(3, 1), (5, 2)])
@seeds(4, groups=2, soak=4, costly=True)
def test_old_majority_cannot_commit_after_recovery(seed, robots, surviving):
    random = Random(seed)
    faults = Faults(random.choice((0, 0.05, 0.2)), 0.05, delay_max_ns=20 * MILLISECOND)
    swarm = VirtualSwarm(
        robots,
        seed,
        faults,
        keys=swarm_keys(names(robots)) if seed % 4 == 3 else None,
        crowd=True,
        name_probe_ns=random.choice((0, SECOND // 2)),
        snapshot_entries=random.choice((5, 10_000)),
        replace_ns=3 * SECOND,
    )
    world = swarm.world
    survivors = random.sample(swarm.robots, surviving)
    old = [robot for robot in swarm.robots if robot not in survivors]

    def restart_one(among):
        robot = random.choice(among)
        crash(swarm, robot)
        swarm.run(random.random())
        start(swarm, robot)
        swarm.run(0.1)

    # Each write is acknowledged by a survivor, which therefore holds it.
    kept = {f'before/{number}' for number in range(random.randint(1, 8))}
    for name in sorted(kept):
        put(swarm, random.choice(survivors), name)
    for robot in survivors:
        share(swarm, robot, 'before')
    until(swarm, lambda: swarm.status(old[0]).status.format >= 17)
    swarm.change(survivors[0], Put('doubtful', b'x'))
    swarm.run(random.random() / 50)

    # The old voters are only cut off: they go on, with more entries and in later terms.
    world.network.split([survivors, old])
    for number in range(3):
        restart_one(old)
        old_index = put(swarm, random.choice(old), f'old/{number}')
    share(swarm, old[0], 'old')
    world.put(old[0], TaskRequest(0, AddTask(Task('old', 0, 0)), '', SECOND))
    world.put(old[-1], StopRequest(0, True, 0))

    crash(swarm, *survivors)
    found = {robot: stored_survivor(robot, stored(swarm, robot)) for robot in survivors}
    source = max(survivors, key=lambda robot: found[robot].end)
    others = [found[robot] for robot in survivors if robot != source]
    point = random.choice(list(DurabilityPoint))
    world.disk(source).crash_at = lambda at, persist: at is point
    with suppress(SimulatedCrash):
        recover_from(swarm, source, others)
    world.disk(source).crash_at = None
    crash(swarm, source)
    # Whether or not the crash came too late, running it again leaves one recovery.
    with suppress(RecoveryError):
        recover_from(swarm, source, others)
    assert stored_generation(stored(swarm, source).records).generation.number == NUMBER

    early = random.random() < 0.5
    if early:
        world.network.heal()
    start(swarm, *survivors)
    until(swarm, lambda: all('generation' in world.disk(x).record_keys for x in survivors))
    swarm.run(1)
    if early:
        # A survivor that first hears the old leader gets entries that the recovery lacks.
        old += [robot for robot in survivors if robot != source and fenced(swarm, robot)]
        survivors = [robot for robot in survivors if robot not in old]
    for number in range(3):
        restart_one(swarm.robots)
        assert put(swarm, random.choice(survivors), f'new/{number}') > old_index + INDEX_GAP // 2
        kept.add(f'new/{number}')
    world.network.heal()
    until(swarm, lambda: fenced(swarm, *old))

    # The fence is remembered without any contact.
    world.network.split([survivors, old])
    crash(swarm, *old)
    start(swarm, *old)
    refused = swarm.change(old[0], Put('fenced', b'x'))
    swarm.run(4)
    assert fenced(swarm, *old)
    assert swarm.response(refused, KeyValueResponse).status is not Status.DECIDED
    world.network.heal()

    for robot in old:
        crash(swarm, robot)
        content = stored(swarm, robot)
        join(world.disk(robot), robot, content, stored_generation(content.records).generation, 0)
        start(swarm, robot)
    restart_one(swarm.robots)
    until(swarm, lambda: all_vote(swarm))
    crash(swarm, source)
    put(swarm, old[0], 'last')
    start(swarm, source)
    until(swarm, lambda: all('last' in keys_of(swarm, robot) for robot in swarm.robots))
    until(swarm, lambda: len(set(swarm.digests().values())) == 1)
    until(swarm, lambda: all('before' in shared_of(swarm, robot) for robot in swarm.robots))
    # Joining releases no stop.
    until(swarm, lambda: all(stops_of(swarm, robot) for robot in swarm.robots))
    for robot in swarm.robots:
        assert keys_of(swarm, robot) - {'doubtful'} == {*kept, 'last'}
        assert not world.runtime(robot).state.tasks.records()
        # An old voter may have passed this to a survivor before that had followed.
        if not (early and others):
            assert 'old' not in shared_of(swarm, robot)


def test_a_swarm_that_was_never_recovered_stores_and_sends_no_generation():
    swarm = VirtualSwarm(3, stations=True)
    swarm.record_frames()
    put(swarm, 'r1', 'key')
    assert {frame.header.swarm for _, _, frame in swarm.frames} == {swarm_hash('zoo')}
    assert all('generation' not in swarm.world.disk(r).record_keys for r in swarm.robots)


@pytest.mark.slow
def test_recovery_compares_running_survivors_and_they_follow():
    swarm = VirtualSwarm(5, stations=True)
    swarm.record_frames()
    put(swarm, 'r1', 'first')
    swarm.run(1)
    crash(swarm, 'r1')
    put(swarm, 'r2', 'second')

    def listen():
        heard = HeardSurvivors('zoo', swarm.robots)
        swarm.frames.clear()
        swarm.run(4)
        for _, _, frame in swarm.frames:
            heard.hear(FrameArrived(*frame))
        return list(heard.found.values())

    with pytest.raises(RecoveryError, match='a quorum is alive'):
        recover_from(swarm, 'r1', listen(), force=True)
    crash(swarm, 'r3', 'r4', 'r5')
    swarm.run(3)
    with pytest.raises(RecoveryError, match='recover from r2'):
        recover_from(swarm, 'r1', listen())
    crash(swarm, 'r2')
    start(swarm, 'r1')
    assert recover_from(swarm, 'r2', listen()).survivors == ('r1',)
    swarm.told.clear()
    start(swarm, 'r2')
    until(swarm, lambda: keys_of(swarm, 'r1') == {'first', 'second'})
    assert not [each for _, _, each in swarm.told if isinstance(each, Notice) and each.error]
    assert codes(swarm, 'r1') == codes(swarm, 'r2') == []


def test_survivor_with_longer_log_is_fenced_and_keeps_its_log():
    swarm = VirtualSwarm(5)
    put(swarm, 'r1', 'first')
    crash(swarm, 'r1')
    put(swarm, 'r2', 'second')
    crash(swarm, 'r2', 'r3', 'r4', 'r5')
    entries = stored(swarm, 'r2').entries
    recover_from(swarm, 'r1', named=['r2'])
    start(swarm, 'r1', 'r2')
    until(swarm, lambda: fenced(swarm, 'r2'))
    swarm.run(5)
    crash(swarm, 'r2')
    assert stored(swarm, 'r2').entries == entries


@pytest.mark.slow
def test_learners_and_new_disks_follow_but_do_not_bootstrap_log():
    swarm = recovered(robots=4, name_probe_ns=SECOND)
    for robot in ('r2', 'r3'):
        swarm.world.replace_disk(robot)
    swarm.world.network.split([['r1', 'r2'], ['r3']])
    start(swarm, 'r2')
    until(swarm, lambda: 'generation' in swarm.world.disk('r2').record_keys)
    swarm.world.network.split([['r1', 'r3'], ['r2']])
    start(swarm, 'r3')
    until(swarm, lambda: 'generation' in swarm.world.disk('r3').record_keys)
    swarm.world.network.split([['r1', 'r4'], ['r2', 'r3']])
    start(swarm, 'r4')
    swarm.run(15)
    assert not any(swarm.status(robot).status.last_index for robot in ('r2', 'r3'))
    swarm.world.network.heal()
    until(swarm, lambda: all(keys_of(swarm, r) == {'before', 'after'} for r in swarm.robots))


@pytest.mark.slow
def test_joined_robot_is_promoted_manually_without_automatic_voters():
    swarm = recovered(voters_max=0)
    for robot in ('r2', 'r3'):
        join(swarm.world.disk(robot), robot, stored(swarm, robot), Generation(NUMBER), 0)
        start(swarm, robot)
    for voters, learners in ((['r1'], []), (['r1'], ['r2', 'r3']), (swarm.robots, [])):
        swarm.run(3)
        key = swarm.change_members('r1', voters, learners)
        until(swarm, lambda key=key: swarm.response(key, VoterChangeResponse))
        assert swarm.response(key, VoterChangeResponse).status is Status.DECIDED, swarm.response(
            key, VoterChangeResponse
        )
    until(swarm, lambda: all_vote(swarm))
    crash(swarm, 'r1')
    put(swarm, 'r2', 'key')


def test_later_recovery_fences_earlier_one():
    swarm = recovered()
    recover_from(swarm, 'r2', number=NUMBER + 1)
    start(swarm, 'r2')
    until(swarm, lambda: fenced(swarm, 'r1'))
    refused = swarm.change('r1', Put('late', b'x'))
    swarm.run(3)
    assert swarm.response(refused, KeyValueResponse).status is not Status.DECIDED
    assert put(swarm, 'r2', 'late')


def test_fenced_robot_propagates_fence_and_recovers_only_by_force():
    swarm = recovered()
    token = put(swarm, 'r1', 'token')
    start(swarm, 'r2')
    until(swarm, lambda: fenced(swarm, 'r2'))
    crash(swarm, 'r1')
    start(swarm, 'r3')
    until(swarm, lambda: fenced(swarm, 'r3'))
    crash(swarm, 'r2')
    with pytest.raises(RecoveryError, match=f'--join {NUMBER}'):
        recover_from(swarm, 'r2')
    recover_from(swarm, 'r2', number=0, force=True)
    start(swarm, 'r2')
    assert put(swarm, 'r2', 'token') > token + INDEX_GAP // 2


@pytest.mark.slow
def test_a_restored_swarm_and_the_old_one_ignore_each_other():
    swarm = VirtualSwarm(3)
    put(swarm, 'r1', 'old')
    crash(swarm, 'r3')
    swarm.world.replace_disk('r3')
    with closing(swarm.world.disk('r3').open()) as storage:
        generation = restored_generation(b'archive')
        found_generation(storage, FleetState(), generation, Membership(('r3',)))
    start(swarm, 'r3')
    until(swarm, lambda: codes(swarm, 'r3').count('other-generation') == 2)
    put(swarm, 'r1', 'still')
    put(swarm, 'r3', 'restored')
    assert (keys_of(swarm, 'r1'), keys_of(swarm, 'r3')) == ({'old', 'still'}, {'restored'})


@pytest.mark.slow
@pytest.mark.parametrize('with_keys', [False, True])
def test_a_station_reaches_recovered_and_fenced_robots(with_keys):
    keys = swarm_keys(names(3)) if with_keys else {}
    swarm = recovered(keys=keys, stations=True)
    stations = StationDriver(swarm)
    start(swarm, 'r2')
    stations.add_station(OPERATOR, keys.get(OPERATOR))
    swarm.run(12)
    for robot in ('r1', 'r2'):
        call = stations.call(OPERATOR, robot, b'hello')
        swarm.run(1)
        assert stations.items(call) == [b'hello']
    assert fenced(swarm, 'r2') and codes(swarm, 'r1') == []


def announce(swarm, sender, signer, to='r1', nonce_offset=0):
    """Hand a robot the news of a recovery that never happened; return whether it is fenced."""
    nonce = next(f.header.nonce for _, at, f in swarm.frames[::-1] if at == to)
    news = GenerationNews(nonce + nonce_offset, Generation(NUMBER), True)
    framer = Framer(sender, recovery_hash('zoo'), 1, 1, signer, FrameCounters())
    swarm.world.put(to, FrameArrived(*framer.frame(0, to, MESSAGES.encode_batch((news,)))))
    swarm.run(1.5)
    return fenced(swarm, to)


@pytest.mark.slow
def test_signed_swarm_accepts_only_fresh_signed_recovery_announcements():
    keys = swarm_keys(names(3))
    signers = {name: Signer(each.signing_key) for name, each in keys.items()}
    swarm = VirtualSwarm(3, keys=keys, stations=True)
    swarm.record_frames()
    put(swarm, 'r1', 'key')
    assert not announce(swarm, 'r2', None)
    assert not announce(swarm, 'r2', signers[OPERATOR])
    assert not announce(swarm, OPERATOR, signers[OPERATOR])
    assert not announce(swarm, 'r2', signers['r2'], nonce_offset=1)
    assert announce(swarm, 'r2', signers['r2'])


@pytest.mark.slow
def test_one_faulty_robot_cannot_fence_swarm_at_agreed_level():
    keys = swarm_keys(names(4), dealt_for='zoo')
    swarm = VirtualSwarm(4, keys=keys, **BYZANTINE, stations=True)
    swarm.record_frames()
    put(swarm, 'r1', 'key')
    assert not announce(swarm, 'r2', Signer(keys['r2'].signing_key))
    assert codes(swarm, 'r1') == ['recovery-unconfirmed']
    assert announce(swarm, 'r3', Signer(keys['r3'].signing_key))


@pytest.mark.slow
@pytest.mark.parametrize('new_disks', [0, 3])
def test_agreed_level_resumes_once_enough_robots_have_joined(new_disks):
    keys = swarm_keys(names(4), dealt_for='zoo')
    swarm = recovered(robots=4, keys=keys, **BYZANTINE)
    for place, robot in enumerate(swarm.robots[1:]):
        content = None if place < new_disks else stored(swarm, robot)
        join(swarm.world.disk(robot), robot, content, Generation(NUMBER), 0)
        start(swarm, robot)
    swarm.run(5)
    key = swarm.propose('r1', 'north', 'goal', timeout=10)
    until(swarm, lambda: swarm.decision_for(key))
    assert swarm.decision_for(key).status is Status.DECIDED
