"""Tests of a single bidder: the tasks it claims and releases, and the messages it sends."""

from __future__ import annotations

from random import Random

from allocation_net import DISCOUNTED
import pytest

from swarm_consensus.features.fleet.tasks.protocol.allocation.bidder import Bidder
from swarm_consensus.features.fleet.tasks.protocol.allocation.config import BidderConfig, Method
from swarm_consensus.features.fleet.tasks.protocol.allocation.errors import AllocationError
from swarm_consensus.features.fleet.tasks.protocol.allocation.exchange import AllocationSend
from swarm_consensus.features.fleet.tasks.protocol.allocation.messages import (
    Bids,
    BidsHash,
    BidsKnown,
    BidStatement,
    BidTerms,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.terms import TermsBook
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker


def bidder(tasks=(), **settings) -> Bidder:
    base = {'relay_ticks': 0, 'compare_ticks': 0, 'patience_ticks': 0, 'bundle_max': 3}
    me = Bidder(BidderConfig('me', 1, **(base | settings)), DISCOUNTED, Random(1))
    me.set_worker(Worker('me', 0, 0))
    me.add_tasks(tasks)
    me.step(0.0)
    return me


def hear(me: Bidder, robot: str, version: int, *bids: tuple[str, float], sender: str = '') -> None:
    me.receive(sender or robot, Bids((BidStatement(robot, 1, version, bids),)))
    me.step(0.0)


# Hash of the terms used by the bidders that `bidder` creates.
TERMS = TermsBook(BidderConfig('you', 1), DISCOUNTED).hash
ROW = [Task('a', 10, 0), Task('b', 20, 0), Task('c', 30, 0), Task('d', 40, 0)]


def test_bidder_claims_best_tasks_and_broadcasts_bids() -> None:
    me = bidder(ROW)
    assert me.bundle.names == ['a', 'b', 'c'] and me.path == ('a', 'b', 'c')
    (send,) = me.take_sends()
    (statement,) = send.message.statements
    assert send.to == () and statement.robot == 'me' and statement.bids == me.bundle.rows()
    me.step(1.0)
    assert me.take_sends() == []


def test_outbid_task_releases_later_bundle_entries() -> None:
    me = bidder(ROW)
    me.take_sends()
    hear(me, 'you', 1, ('b', 1.0))
    assert me.bundle.names == ['a', 'c', 'd']
    assert me.winners('b') == ('you',) and me.winners('a') == ('me',)


def test_freed_task_is_reinserted_at_its_greedy_position() -> None:
    me = bidder(ROW)
    before = me.bundle.rows()
    hear(me, 'you', 1, ('a', 1.0))
    assert me.bundle.names == ['b', 'c', 'd']
    hear(me, 'you', 2)
    assert me.bundle.rows() == before


def test_tie_is_won_by_smaller_robot_name() -> None:
    me = bidder([ROW[0]])
    (bid,) = me.bundle.bids
    hear(me, 'zoe', 1, ('a', bid))
    assert me.bundle.names == ['a'] and me.winners('a') == ('me',)
    hear(me, 'ann', 1, ('a', bid))
    assert me.bundle.names == [] and me.winners('a') == ('ann',)


def test_two_robot_task_goes_to_two_highest_bidders() -> None:
    me = bidder([Task('a', 10, 0, robots=2)])
    hear(me, 'b', 1, ('a', 1.0))
    assert me.winners('a') == ('b', 'me')
    hear(me, 'c', 1, ('a', 1.5))
    assert me.winners('a') == ('c', 'b') and me.bundle.names == []


def test_team_task_with_too_few_bidders_is_temporarily_dropped() -> None:
    me = bidder([Task('a', 10, 0, robots=2), Task('b', 20, 0)], bundle_max=1, patience_ticks=50)
    assert me.bundle.names == ['a']
    me.pass_time(50)
    me.step(0.0)
    me.step(0.0)
    assert me.bundle.names == ['b']
    # The task is retried later, in case a second robot has become available.
    me.pass_time(100)
    me.step(0.0)
    assert me.bundle.names == ['a']


def test_peer_bids_are_relayed_once() -> None:
    me = bidder()
    me.take_sends()
    hear(me, 'you', 1, ('a', 1.0))
    (send,) = me.take_sends()
    assert send == AllocationSend((), Bids((BidStatement('you', 1, 1, (('a', 1.0),)),)))
    hear(me, 'you', 1, ('a', 1.0), sender='other')
    assert me.take_sends() == []


def test_relay_is_suppressed_when_enough_peers_have_relayed() -> None:
    me = bidder(relay_ticks=1, relay_heard=2)
    me.take_sends()
    passed_on = 0
    for version in range(1, 40):
        hear(me, 'you', version, ('a', 1.0))
        for other in ('o', 'p'):
            hear(me, 'you', version, ('a', 1.0), sender=other)
        me.pass_time(1)
        me.step(0.0)
        passed_on += len(me.take_sends())
    # Only statements whose random delay was zero are relayed.
    assert 5 < passed_on < 35


def test_stale_bid_statements_are_ignored() -> None:
    me = bidder(ROW)
    hear(me, 'you', 2)
    rows = me.bundle.rows()
    hear(me, 'you', 1, ('a', 1.0))
    assert me.bundle.rows() == rows and me.winners('a') == ('me',)


def test_bidders_with_different_state_exchange_all_bids() -> None:
    me, you = bidder(), bidder()
    for version, each in enumerate((me, you), start=1):
        hear(each, f'far{version}', 7)
        hear(each, 'both', version)
        each.take_sends()
    me.receive('you', BidsHash(you.board.hash(), TERMS))
    (known,) = me.take_sends()
    assert known.to == ('you',) and isinstance(known.message, BidsKnown)
    you.receive('me', known.message)
    for send in you.take_sends():
        assert send.to == ('me',)
        me.receive('you', send.message)
    for send in me.take_sends():
        you.receive('me', send.message)
    assert me.board.known() == you.board.known()
    me.receive('you', BidsHash(you.board.hash(), TERMS))
    assert me.take_sends() == []


def test_bidders_exchange_mismatched_settings_once() -> None:
    me, you = bidder(), bidder(method=Method.GREEDY, bundle_max=2)
    me.take_sends(), you.take_sends()
    theirs = TermsBook(BidderConfig('you', 1, method=Method.GREEDY, bundle_max=2), DISCOUNTED)
    me.receive('you', BidsHash(me.board.hash(), theirs.hash))
    (asked,) = me.take_sends()
    assert asked.to == ('you',) and isinstance(asked.message, BidTerms)
    you.receive('me', asked.message)
    (answer,) = you.take_sends()
    assert answer.message == BidTerms(theirs.own, answer=True)
    me.receive('you', answer.message)
    assert me.differences == {'you': (('bundle_max', '2', None), ('method', 'greedy', 'cbba'))}
    assert you.differences == {'me': (('bundle_max', None, '2'), ('method', 'cbba', 'greedy'))}
    me.receive('you', BidsHash(me.board.hash(), theirs.hash))
    assert me.take_sends() == []
    me.receive('you', BidsHash(me.board.hash(), TERMS))
    assert me.take_sends() == [] and me.differences == {}


def test_bidder_overrides_stale_statement_in_its_own_name() -> None:
    """A bidder overrides a stale statement in its own name, e.g. after losing its disk."""
    me = bidder(ROW)
    me.take_sends()
    hear(me, 'me', 40, ('d', 9.0), sender='you')
    (send,) = me.take_sends()
    (statement,) = send.message.statements
    assert statement.version == 41 and statement.bids == me.bundle.rows()


def test_starting_a_task_keeps_remaining_bids() -> None:
    me = bidder(ROW)
    later = me.bundle.rows()[1:]
    me.set_worker(Worker('me', 10, 0, free_in_s=5))
    me.drop_tasks(['a'], own=['a'])
    me.step(10.0)
    assert me.bundle.rows()[:2] == later and me.bundle.names == ['b', 'c', 'd']


def test_cancelled_task_releases_later_bundle_entries() -> None:
    me = bidder(ROW)
    before = me.bundle.rows()
    me.drop_tasks(['b'])
    me.step(0.0)
    assert me.bundle.names == ['a', 'c', 'd'] and me.bundle.rows()[0] == before[0]
    # Without the cancelled task on the route, 'c' is reached sooner, so its bid was recomputed.
    assert me.bundle.bids[1] >= dict(before)['c']


def test_robot_without_worker_tracks_winners_but_does_not_bid() -> None:
    me = bidder(ROW)
    me.set_worker(None)
    me.step(0.0)
    assert me.bundle.names == [] and me.path == ()
    hear(me, 'you', 1, ('a', 1.0))
    assert me.winners('a') == ('you',)


def test_bidder_rejects_description_of_another_robot() -> None:
    with pytest.raises(AllocationError, match="'me' was given the description of 'you'"):
        bidder().set_worker(Worker('you', 0, 0))


@pytest.mark.parametrize('method', [Method.GREEDY, Method.OPTIMAL])
def test_alternative_methods_allocate_from_robot_descriptions(method: Method) -> None:
    robots = {}
    for name, x in (('ann', 0), ('bob', 100)):
        robots[name] = Bidder(BidderConfig(name, 1, method=method), DISCOUNTED, Random(1))
        robots[name].set_worker(Worker(name, x, 0))
        robots[name].add_tasks([Task('left', 10, 0), Task('right', 90, 0), Task('mid', 55, 0)])
    for _ in range(2):
        for name, robot in robots.items():
            robot.step(0.0)
            for send in robot.take_sends():
                robots['bob' if name == 'ann' else 'ann'].receive(name, send.message)
    for robot in robots.values():
        assert robot.winners('left') == ('ann',) and robot.winners('right') == ('bob',)
        assert robot.winners('mid') == (('bob',) if method is Method.GREEDY else ())
    assert robots['bob'].path == (('right', 'mid') if method is Method.GREEDY else ('right',))
