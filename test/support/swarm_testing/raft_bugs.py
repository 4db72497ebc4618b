"""
Classic Raft bugs, which the tests of Raft and the simulation of whole robots must catch.

Each replaces one method for one test. A bug that no longer fits the code raises AttributeError or
TypeError, which a test must not count as catching it.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest

from swarm_consensus.core.log.raft.effects import Effects
from swarm_consensus.core.log.raft.election import Elector
from swarm_consensus.core.log.raft.entry import HardState
from swarm_consensus.core.log.raft.following import LogFollower
from swarm_consensus.core.log.raft.log import RaftLog
from swarm_consensus.core.log.raft.messages import AppendReply
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.log.raft.reads import ReadTracker
from swarm_consensus.core.log.raft.replication import LogReplicator
from swarm_consensus.core.log.raft.state import RaftState
from swarm_consensus.core.log.raft.tracker import ProgressTracker
from swarm_consensus.core.log.raft.transfer import LeaderTransfer

Mutation = Callable[[pytest.MonkeyPatch], None]


def commit_by_counting_an_old_term(patch: pytest.MonkeyPatch) -> None:
    """Commit entries of any term once a quorum has them (Raft paper, figure 8)."""
    original = LogReplicator._advance_commit

    def advance(replicator: LogReplicator) -> None:
        start = replicator.term_start
        replicator.term_start = 0
        original(replicator)
        replicator.term_start = start

    patch.setattr(LogReplicator, '_advance_commit', advance)


def vote_not_durable(patch: pytest.MonkeyPatch) -> None:
    """Persist the term but not the vote."""
    original = RaftState.take_hard_state

    def take(state: RaftState) -> HardState:
        return replace(original(state), vote='')

    patch.setattr(RaftState, 'take_hard_state', take)


def truncation_without_conflict(patch: pytest.MonkeyPatch) -> None:
    """Truncate the log after an append that only repeats existing entries."""

    def merge(log: RaftLog, entries: tuple) -> int:
        first = entries[0].index
        if first <= log.last_index:
            log._truncate(first)
        log._entries.extend(entries)
        log.last_index = entries[-1].index
        return first

    patch.setattr(RaftLog, 'merge', merge)


def no_log_check_on_vote(patch: pytest.MonkeyPatch) -> None:
    """Grant votes even if the candidate's log is out of date."""
    patch.setattr(RaftLog, 'is_up_to_date', lambda log, index, term: True)


def read_without_a_round(patch: pytest.MonkeyPatch) -> None:
    """Serve reads without confirming leadership, so they are stale after a transfer."""
    patch.setattr(ProgressTracker, 'confirmed_round', lambda tracker, own: own)


def read_before_a_commit_of_the_term(patch: pytest.MonkeyPatch) -> None:
    """Let a new leader serve reads before it knows the commit index."""
    original = ReadTracker.flush_leader

    def flush(reads: ReadTracker) -> None:
        start = reads._replicator.term_start
        reads._replicator.term_start = 0
        original(reads)
        reads._replicator.term_start = start

    patch.setattr(ReadTracker, 'flush_leader', flush)


def acknowledgement_before_sync(patch: pytest.MonkeyPatch) -> None:
    """Let a follower acknowledge entries before it has persisted them."""
    original = Raft.take_effects

    def take(raft: Raft) -> Effects | None:
        effects = original(raft)
        if effects is None:
            return None
        early = tuple(s for s in effects.send_after if isinstance(s.message, AppendReply))
        late = tuple(s for s in effects.send_after if not isinstance(s.message, AppendReply))
        return replace(effects, send_now=effects.send_now + early, send_after=late)

    patch.setattr(Raft, 'take_effects', take)


def no_match_check_on_append(patch: pytest.MonkeyPatch) -> None:
    """Let a follower append after an entry that does not match the leader's."""
    original = LogFollower.on_append

    def on_append(follower: LogFollower, message: object) -> None:
        if message.prev_index <= follower._log.last_index:
            message = replace(message, prev_term=max(0, follower._log.term(message.prev_index)))
        original(follower, message)

    patch.setattr(LogFollower, 'on_append', on_append)


def two_votes_in_a_term(patch: pytest.MonkeyPatch) -> None:
    """Make a running robot forget its vote in the current term."""
    original = Elector._would_vote

    def would_vote(elector: Elector, message: object) -> bool:
        vote = elector._state.vote
        elector._state.vote = ''
        granted = original(elector, message)
        elector._state.vote = vote
        return granted

    patch.setattr(Elector, '_would_vote', would_vote)


def heartbeat_commits_what_may_not_match(patch: pytest.MonkeyPatch) -> None:
    """Let a follower adopt the leader's commit index even if their logs do not match."""

    def follow_commit(follower: LogFollower) -> None:
        index = min(follower.leader_commit, follower._log.last_index)
        if index > follower._log.commit:
            follower._state.commit_to(index)

    patch.setattr(LogFollower, '_advance_commit', follow_commit)


def a_transfer_never_aborts(patch: pytest.MonkeyPatch) -> None:
    """Let a leadership transfer block proposals forever."""
    patch.setattr(LeaderTransfer, 'tick', lambda transfer: None)


def an_empty_log_over_a_snapshot_seems_new(patch: pytest.MonkeyPatch) -> None:
    """Report term 0 for a log that has only a snapshot."""
    patch.setattr(
        RaftLog, 'last_term', property(lambda log: log._entries[-1].term if log._entries else 0)
    )


def what_a_lost_robot_acknowledges_counts(patch: pytest.MonkeyPatch) -> None:
    """Count the acknowledgements of a voter that lost its log."""

    def counted(tracker: ProgressTracker, voter: str) -> object:
        return None if voter == tracker._state.robot else tracker.progress[voter]

    patch.setattr(ProgressTracker, '_voter_progress', counted)
