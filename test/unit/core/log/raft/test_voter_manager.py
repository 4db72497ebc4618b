"""The leader maintains the voter set: tests of planning the next change and applying it."""

from __future__ import annotations

import pytest
from raft_cluster import Cluster

from swarm_consensus.core.log.raft.config import RaftConfig
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.log.raft.errors import ConfigError
from swarm_consensus.core.log.raft.voter_manager import Health, plan_voter_change


def planned(
    voters: str, learners: str = '', voters_max: int = 5, lost_only: bool = False, **marks: str
) -> tuple[str, str] | None:
    """
    Plan a change for robots with one-letter names; a is the leader, and learners are fit.

    :param marks: which robots are silent, lost, behind, or idle (out of service).
    """
    silent, lost, behind = (marks.get(name, '') for name in ('silent', 'lost', 'behind'))
    healths = {
        name: Health(
            name,
            out_of_service=name in marks.get('idle', ''),
            current=name in learners and name not in silent + lost + behind,
            live=name not in silent + lost,
            silent=name in silent,
            lost=name in lost,
            fit=name in learners and name not in silent + lost + behind,
        )
        for name in voters + learners
    }
    membership = Membership(tuple(voters), tuple(learners))
    change = plan_voter_change(membership, healths, 'a', voters_max, lost_only)
    return change and (''.join(sorted(change[0])), ''.join(sorted(change[1])))


@pytest.mark.parametrize(
    ('arguments', 'expected'),
    [
        ({'voters': 'abc'}, None),
        ({'voters': 'abc', 'learners': 'd'}, None),  # a fourth voter adds no fault tolerance
        ({'voters': 'a', 'learners': 'd'}, None),  # neither does a second voter
        ({'voters': 'abc', 'learners': 'de'}, ('abcde', '')),
        ({'voters': 'ab', 'learners': 'de'}, ('abd', 'e')),
        ({'voters': 'abc', 'learners': 'defg'}, ('abcde', 'fg')),
        ({'voters': 'abc', 'learners': 'de', 'behind': 'd'}, None),
        ({'voters': 'abc', 'learners': 'd', 'idle': 'b', 'lost_only': True}, ('acd', 'b')),
        ({'voters': 'abc', 'learners': 'd', 'idle': 'bc'}, ('acd', 'b')),
        ({'voters': 'abc', 'learners': 'd', 'idle': 'bd'}, None),
        ({'voters': 'abc', 'learners': 'de', 'idle': 'd'}, None),
        ({'voters': 'abc', 'learners': 'de', 'idle': 'd', 'silent': 'c'}, ('abe', 'cd')),
        ({'voters': 'abc', 'learners': 'd', 'idle': 'd', 'silent': 'c'}, ('abd', 'c')),
        ({'voters': 'abc', 'silent': 'c'}, None),
        ({'voters': 'abc', 'learners': 'd', 'silent': 'c'}, ('abd', 'c')),
        ({'voters': 'abc', 'learners': 'd', 'silent': 'c', 'lost_only': True}, None),
        ({'voters': 'abc', 'learners': 'd', 'silent': 'cd'}, None),
        ({'voters': 'abc', 'lost': 'c'}, ('ab', 'c')),
        ({'voters': 'abc', 'lost': 'c', 'lost_only': True}, ('ab', 'c')),
        ({'voters': 'abc', 'learners': 'd', 'lost': 'c'}, ('abd', 'c')),
        ({'voters': 'abc', 'learners': 'd', 'lost': 'd'}, ('abc', 'd')),  # to name the loss
        ({'voters': 'abc', 'lost': 'c', 'silent': 'b'}, None),  # robot a alone is not a majority
        ({'voters': 'abcdefg'}, ('abcde', 'fg')),
        ({'voters': 'abcdefg', 'silent': 'bd'}, ('acefg', 'bd')),
        ({'voters': 'cba', 'voters_max': 1}, ('a', 'bc')),  # the leader stays a voter
    ],
)
def test_planner_picks_most_urgent_voter_change(
    arguments: dict, expected: tuple[str, str] | None
) -> None:
    assert planned(**arguments) == expected


def cared(voters: str, learners: str = '', **settings: int) -> Cluster:
    swarm = Cluster(voters, learners=learners, voters_max=3, replace_ticks=20, **settings)
    swarm.elect('a')
    swarm.run(30)
    return swarm


def members(swarm: Cluster) -> Membership:
    return swarm[swarm.leaders[0]].status().membership


def test_silent_voter_is_swapped_with_learner_and_returns_as_learner() -> None:
    swarm = cared('abc', 'd')
    swarm.crash('c')
    swarm.run(60)
    assert members(swarm) == Membership(('a', 'b', 'd'), ('c',))
    swarm.restart('c')
    swarm.run(100)
    assert members(swarm) == Membership(('a', 'b', 'd'), ('c',)), 'it stays so'
    assert swarm['c'].commit_index == swarm['a'].commit_index


def test_a_voter_that_lost_its_log_is_demoted_catches_up_and_votes_again() -> None:
    swarm = cared('abc')
    request = swarm.propose('a')
    swarm.lose('c')
    swarm.restart('c')
    swarm.run(10)
    assert members(swarm) == Membership(('a', 'b'), ('c',), readmitted=('c:1',))
    assert swarm['c'].status().lost == '' and swarm.committed(request)
    swarm.run(60)
    assert members(swarm) == Membership(('a', 'b', 'c'))
    assert swarm.applied('c') == swarm.applied('a')


def test_flapping_robot_does_not_cause_repeated_changes() -> None:
    swarm = cared('abc', 'd')
    for _ in range(8):
        swarm.crash('c')
        swarm.run(30)
        swarm.restart('c')
        swarm.run(15)
    assert len(swarm.invariants.memberships) == 2, 'one change: joint, and its end'
    assert members(swarm) == Membership(('a', 'b', 'd'), ('c',))


def test_no_voter_is_replaced_without_voters_max() -> None:
    swarm = Cluster('abc', learners='d', replace_ticks=20)
    swarm.elect('a')
    swarm.crash('c')
    swarm.run(100)
    assert members(swarm) == Membership(('a', 'b', 'c'), ('d',))


@pytest.mark.parametrize('voters_max', [2, 4, -1])
def test_even_voters_max_is_rejected(voters_max: int) -> None:
    with pytest.raises(ConfigError, match='odd'):
        RaftConfig('a', ('a',), voters_max=voters_max)
