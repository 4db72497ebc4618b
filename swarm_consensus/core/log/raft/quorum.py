"""
Pure functions for simple and joint majorities, tested against naive versions.

During joint consensus (thesis 4.3), a quorum needs a majority in each configuration.
"""

from __future__ import annotations

from collections.abc import Mapping, Set
from enum import Enum

from swarm_consensus.core.log.raft.entry import Membership


class Tally(Enum):
    """State of an election."""

    WON = 'won'
    LOST = 'lost'
    OPEN = 'open'


def majority(count: int) -> int:
    """Return how many of `count` voters are a majority."""
    return count // 2 + 1


def majority_value(values: list[int]) -> int:
    """
    Return the largest number that a majority of voters has reached.

    :param values: each voter's value, in any order; must not be empty.
    """
    return sorted(values)[(len(values) - 1) // 2]


def voter_groups(membership: Membership) -> tuple[tuple[str, ...], ...]:
    """Return the voter groups that must each provide a majority."""
    if membership.outgoing:
        return membership.voters, membership.outgoing
    return (membership.voters,)


def has_quorum(membership: Membership, robots: Set[str]) -> bool:
    """Return whether `robots` hold a majority of every half."""
    return all(
        sum(voter in robots for voter in half) >= majority(len(half))
        for half in voter_groups(membership)
    )


def tally(membership: Membership, votes: Mapping[str, bool]) -> Tally:
    """
    Count the votes and return the state of the election.

    :param votes: responses so far; those from non-voters are ignored.
    """
    won = True
    for half in voter_groups(membership):
        yes = sum(votes.get(voter, False) for voter in half)
        no = sum(not votes.get(voter, True) for voter in half)
        if no > len(half) - majority(len(half)):
            return Tally.LOST
        won = won and yes >= majority(len(half))
    return Tally.WON if won else Tally.OPEN


def quorum_size(membership: Membership) -> int:
    """Return the majority size of the larger voter group."""
    return max(majority(len(half)) for half in voter_groups(membership))
