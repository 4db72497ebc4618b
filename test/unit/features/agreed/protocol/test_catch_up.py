"""Tests that robots catch up after an absence or disk loss without trusting liars."""

from __future__ import annotations

from agreement_swarm import Robot, Swarm
import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.features.agreed.protocol.broadcast import digest
from swarm_consensus.features.agreed.protocol.catch_up import CLAIMS_MAX
from swarm_consensus.features.agreed.protocol.effects import SubjectKept
from swarm_consensus.features.agreed.protocol.messages import (
    PAGE_ROWS_MAX,
    EpochsPage,
    EpochsWanted,
    Message,
    OutcomeNotification,
    Piece,
    Statement,
    StatementKind,
)
from swarm_consensus.features.agreed.protocol.statements import members


def missed_the_first_of_two(swarm: Swarm) -> Robot:
    """Settle two epochs while r00 receives only the second; return r00."""

    def swallows(sender: str, name: str, message: Message) -> bool:
        first = isinstance(message, (Statement, Piece)) and message.epoch == 1
        return name == 'r00' and (first or isinstance(message, OutcomeNotification))

    swarm.swallows = swallows
    begun = swarm.robots['r01']
    while begun.settled.get('a', 0) < 2:
        if swarm.now < 2:
            swarm.begin('a', begun)
        swarm.tick()
        assert swarm.now < 100, swarm.report()
    return swarm.robots['r00']


def told(swarm: Swarm, newest: int) -> OutcomeNotification:
    """Return the notification that honest robots send for epoch `newest` of subject 'a'."""
    recent = tuple((each, digest(swarm.outcomes['a', each])) for each in range(1, newest + 1))
    return OutcomeNotification('a', recent, swarm.outcomes['a', newest])


def test_caught_up_outcome_is_reported_before_later_epochs() -> None:
    swarm = Swarm(1)
    behind = missed_the_first_of_two(swarm)
    for name in ('r01', 'r02'):
        behind.up.receive(name, told(swarm, 1))
    # Each outcome depends on the previous one, so a wrong order would change it.
    swarm.carry_out(behind)
    assert behind.settled['a'] == 2
    assert {('a', 1), ('a', 2)} <= behind.ended.keys()


def test_catch_up_handles_two_simultaneous_outcomes() -> None:
    swarm = Swarm(1)
    behind = missed_the_first_of_two(swarm)
    for newest in (1, 2):
        for name in ('r01', 'r02'):
            behind.up.receive(name, told(swarm, newest))
    swarm.carry_out(behind)
    assert behind.settled['a'] == 2


def without(swarm: Swarm, name: str, subjects: tuple[str, ...], epochs: int) -> None:
    """Let the others settle epochs while one robot is cut off."""
    swarm.cut.add(name)
    away = swarm.robots.pop(name)
    swarm.run(subjects, epochs, idle=False, rate=0.6, ticks_max=20_000)
    swarm.robots[name] = away
    swarm.cut.clear()


def settled_before(
    swarm: Swarm, names: tuple[str, ...], epoch: int, subjects: tuple[str, ...]
) -> None:
    """Boot robots from disks on which `subjects` are settled up to `epoch`."""
    recent = tuple((each, digest(b'x')) for each in range(max(1, epoch - 15), epoch + 1))
    for subject in subjects:
        swarm.outcomes[subject, epoch] = b'x'
        for name in names:
            row = SubjectKept(subject, epoch, b'x', recent, ())
            swarm.robots[name].disk[row.key] = row
    for name in names:
        swarm.boot(name)


@pytest.mark.slow
@pytest.mark.parametrize('behind', [1, 4, 5, 30])
@pytest.mark.parametrize(('count', 'faults', 'lies'), [(4, 1, True), (5, 2, False)])
def test_partitioned_robot_catches_up(count: int, faults: int, lies: bool, behind: int) -> None:
    swarm = Swarm(behind, count, faults, lies, loss=0.2)
    swarm.run(('a', 'b'), 1)
    without(swarm, 'r02', ('a', 'b'), 1 + behind)
    for robot in swarm.up:
        robot.up.on_reconnected()
    swarm.run(('a', 'b'), 2 + behind)
    robot = swarm.robots['r02']
    assert sorted(robot.disk) == ['subject/a', 'subject/b']


def test_a_thousand_epochs_are_caught_up_by_one_outcome() -> None:
    swarm = Swarm(5)
    settled_before(swarm, ('r00', 'r01', 'r02'), 1000, ('a',))
    before = swarm.sent['OutcomeNotification']
    swarm.robots['r03'].up.on_reconnected()
    swarm.run(('a',), 1002)
    assert swarm.robots['r03'].ended['a', 1000] == b'x'
    assert swarm.sent['OutcomeNotification'] - before < 20


@pytest.mark.slow
def test_catch_up_covers_more_subjects_than_one_request_holds() -> None:
    swarm = Swarm(5, loss=0.1)
    subjects = tuple(f's{number}' for number in range(5 * CLAIMS_MAX))
    settled_before(swarm, ('r00', 'r01', 'r02'), 3, subjects)
    new = swarm.boot('r03')
    swarm.settle_down()
    assert len(new.settled) == 5 * CLAIMS_MAX


def test_new_robot_catches_up_and_participates_immediately() -> None:
    swarm = Swarm(7, honest=range(3))
    swarm.run(('a', 'b'), 3)
    new = swarm.boot('r03')
    swarm.run(('a', 'b'), 5)
    assert new.settled == {'a': 5, 'b': 5}
    assert any(vector[3] is not None for vector in swarm.vectors.values())


@pytest.mark.slow
@seeds(4)
def test_outcome_claimed_by_only_f_liars_is_rejected(seed: int) -> None:
    swarm = Swarm(seed, 7, 2, honest=range(5))
    settled_before(swarm, ('r01', 'r02', 'r03', 'r04'), 3, ('a', 'b'))

    def lie() -> None:
        for name in ('r05', 'r06'):
            epoch = swarm.random.choice((1, 2, 5, 40, 10**9))
            recent = tuple((each, digest(b'lie')) for each in range(max(1, epoch - 3), epoch + 1))
            subject = swarm.random.choice('abcx')
            swarm.post(name, (), OutcomeNotification(subject, recent, b'lie'))
            page = EpochsPage('', tuple((each, epoch, epoch) for each in 'abcx'), False)
            swarm.post(name, (), page)
            far = Statement(swarm.random.choice('ab'), epoch, True, settled=digest(b'lie'))
            swarm.post(name, (), far)

    swarm.acts.append(lie)
    swarm.run(('a', 'b'), 5, idle=False)
    assert b'lie' not in {end for robot in swarm.up for end in robot.ended.values()}
    assert all(robot.up.latest_outcome('x') == (0, b'') for robot in swarm.up)
    swarm.acts.clear()
    swarm.settle_down()


@pytest.mark.slow
@seeds(6)
def test_robot_does_not_equivocate_after_disk_loss(seed: int) -> None:
    swarm = Swarm(seed, loss=0.1, delay_ticks=3)
    for _ in range(3 + seed % 6):
        swarm.work(('a', 'b', 'c'), 9, 0.6)
        swarm.tick()
    lost = swarm.lose_disk('r01')
    assert lost.up.is_recovering
    assert lost.up.next_free_epoch('new') is None
    swarm.run(('a', 'b', 'c'), 9)
    assert not lost.up.is_recovering
    # No peer has seen the robot contradict itself, and it participates again.
    assert all(not robot.up.dropped['CONTRADICTION'] for robot in swarm.up)
    assert any(
        swarm.vectors[where][1] == value
        for where, value in lost.inputs.items()
        if where in swarm.vectors
    )


def test_robot_stays_silent_after_disk_loss_until_enough_peers_respond() -> None:
    swarm = Swarm(1)
    swarm.run(('a',), 1)
    swarm.cut.add('r03')
    lost = swarm.lose_disk('r00')
    swarm.cut |= {'r02'}
    for _ in range(200):
        swarm.begin('a', swarm.robots['r01'])
        swarm.tick()
    assert lost.up.is_recovering
    assert not lost.kept
    assert lost.up.running_count == 0
    swarm.cut.clear()
    swarm.run(('a',), 3)
    assert lost.kept


@pytest.mark.slow
def test_endless_catch_up_pages_do_not_block_recovery() -> None:
    swarm = Swarm(1, 7, 2, honest=range(6), subjects_max=500)
    names = iter(range(10**6, 10**7))

    def page(sender: str, message: Message) -> None:
        if isinstance(message, EpochsWanted):
            epochs = tuple((f'x{next(names)}', 7, 9) for _ in range(PAGE_ROWS_MAX))
            swarm.post('r06', (sender,), EpochsPage(message.after, epochs, True))

    swarm.ears['r06'] = page
    lost = swarm.lose_disk('r00')
    swarm.run(('a',), 2)
    assert len(lost.up._catch_up._silent_to) <= 500
    assert lost.settled == {'a': 2}


@pytest.mark.slow
@pytest.mark.parametrize('case', ['missed', 'rebooted', 'behind'])
def test_caught_up_robot_keeps_voting_for_unfinished_peers(case: str) -> None:
    """
    Two liars help one robot finish, report the outcome to another one, and fall silent.

    The remaining three need the votes of all five honest robots, and only two report the outcome to
    them.
    """
    swarm = Swarm(3, 7, 2)
    liars = ('r05', 'r06')

    def swallows(sender: str, name: str, message: Message) -> bool:
        if 'r00' in (sender, name):
            return sender == 'r00' or case != 'behind' or not isinstance(message, Piece)
        if sender not in liars or name not in ('r02', 'r03', 'r04'):
            return False
        if isinstance(message, Statement):
            # These robots never learn that r00's input was excluded.
            return bool(message.settled) or any(
                members(mask)[0] == 0
                and (kind is StatementKind.END or (kind is StatementKind.AUX and round_))
                for kind, round_, _, mask in message.votes
            )
        return isinstance(message, OutcomeNotification)

    swarm.swallows = swallows
    newest = 2 if case == 'behind' else 1
    for _ in range(newest):
        swarm.begin('a', swarm.robots['r01'])
    while not all(swarm.robots[name].settled.get('a') == newest for name in ('r01', *liars)):
        swarm.tick()
        assert swarm.now < 300, swarm.report()
    for name in liars:
        del swarm.robots[name]
    left = [swarm.robots[name] for name in ('r02', 'r03', 'r04')]
    assert not any(robot.settled for robot in left)
    swarm.robots['r00'].up.receive('r01', Statement('a', 4 + newest, False))
    for name in ('r01', *liars):
        swarm.robots['r00'].up.receive(name, told(swarm, newest))
    swarm.carry_out(swarm.robots['r00'])
    assert swarm.robots['r00'].settled == {'a': newest}
    swarm.swallows = lambda sender, name, message: False
    if case == 'rebooted':
        # The robot can still vote in that epoch after a reboot.
        swarm.boot('r00')
    while not all(robot.settled.get('a') == newest for robot in left):
        swarm.tick()
        assert swarm.now < 2000, swarm.report()
    swarm.run(('a',), 4)
    assert all(sorted(robot.disk) == ['subject/a'] for robot in swarm.up)


def test_late_catch_up_response_resets_retry_backoff() -> None:
    swarm = Swarm(152, loss=0.3, repeat=0.2, delay_ticks=1)
    settled_before(swarm, ('r00', 'r01', 'r02'), 9, ('a',))
    swarm.swallows = lambda sender, name, message: (
        isinstance(message, OutcomeNotification) or {sender, name} >= {'r01', 'r03'}
    )
    behind = swarm.robots['r03']
    behind.up.on_reconnected()
    for _ in range(500):
        swarm.tick()
    # The robot has backed off and is about to stop retrying when one more peer replies.
    wanted = behind.up._catch_up._wanted['a']
    due = wanted.due
    assert wanted.times >= 6
    behind.up.receive('r01', OutcomeNotification('a', ((9, digest(b'x')),), b'x'))
    assert wanted.times == 0
    assert swarm.now < wanted.due < due
    swarm.swallows = lambda sender, name, message: False
    for _ in range(60):
        swarm.tick()
    assert behind.settled == {'a': 9}


def test_liar_resets_catch_up_backoff_only_once() -> None:
    swarm = Swarm(1, honest=range(3))
    robot = swarm.robots['r00']
    swarm.settle_down()
    for epoch in range(10, 1010):
        robot.up.receive('r03', Statement('a', epoch, False))
        swarm.tick()
    # A claim causes at most eight requests; after that, a liar can start a new one.
    assert swarm.sent['OutcomeWanted'] < 1000 / 100 * 8
    swarm.settle_down()
