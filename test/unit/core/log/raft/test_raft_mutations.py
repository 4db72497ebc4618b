"""
The fault simulation catches each classic Raft bug when it is injected on its own.

A mutation replaces one method of a Raft component for one test. test_faults.py shows that the
simulation passes without a mutation.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest
from swarm_testing import raft_bugs
from swarm_testing.raft_bugs import Mutation
from swarm_testing.seeds import rest_in_soak
import test_elections
from test_faults import storm
import test_log
import test_priority
import test_reads
import test_replication
import test_snapshots
import test_transfer

from swarm_consensus.core.log.raft.chunks import OutgoingSnapshot, SnapshotSource
from swarm_consensus.core.log.raft.effects import ProposalOutcome
from swarm_consensus.core.log.raft.election import Elector
from swarm_consensus.core.log.raft.entry import Snapshot
from swarm_consensus.core.log.raft.following import LogFollower
from swarm_consensus.core.log.raft.log import RaftLog
from swarm_consensus.core.log.raft.progress import Flow, FollowerProgress
from swarm_consensus.core.log.raft.proposals import ProposalTracker
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.log.raft.replication import LogReplicator
from swarm_consensus.core.log.raft.snapshots import SnapshotSender
from swarm_consensus.core.log.raft.state import RaftState
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.core.log.raft.tracker import ProgressTracker

SEEDS_MAX = 500


def leader_counts_itself_before_sync(monkeypatch: pytest.MonkeyPatch) -> None:
    original = LogReplicator._advance_commit

    def advance(replicator: LogReplicator) -> None:
        persisted, replicator._log.persisted = replicator._log.persisted, replicator._log.last_index
        original(replicator)
        replicator._log.persisted = persisted

    monkeypatch.setattr(LogReplicator, '_advance_commit', advance)


def committed_while_the_place_went_to_another(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        ProposalTracker,
        '_finish_or_retry',
        lambda proposals, p, entry: proposals._finish(p, ProposalOutcome.COMMITTED),
    )


def learners_count_for_commits(monkeypatch: pytest.MonkeyPatch) -> None:
    original = ProgressTracker.track_members

    def follow_all(tracker: ProgressTracker) -> None:
        original(tracker)
        tracker._voter_groups = ((None, *tracker.followers),)

    monkeypatch.setattr(ProgressTracker, 'track_members', follow_all)


def what_a_voter_asks_never_falls(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        Elector, '_required_priority', property(lambda elector: elector._config.priority)
    )


def an_install_leaves_what_conflicts_behind_it(monkeypatch: pytest.MonkeyPatch) -> None:
    original = RaftLog.install

    def install(log: RaftLog, snapshot: Snapshot) -> None:
        first = snapshot.mark.index + 1
        behind = log.slice(first, log.last_index) if first > log.first_index else []
        original(log, snapshot)
        log._entries.extend(behind)
        log.last_index += len(behind)

    monkeypatch.setattr(RaftLog, 'install', install)


def an_install_is_not_handed_out(monkeypatch: pytest.MonkeyPatch) -> None:
    original = RaftState.install_snapshot

    def install(state: RaftState, snapshot: Snapshot) -> None:
        original(state, snapshot)
        state.effects.installed = None

    monkeypatch.setattr(RaftState, 'install_snapshot', install)


def an_install_is_not_stored(monkeypatch: pytest.MonkeyPatch) -> None:
    original = RaftLog.install

    def install(log: RaftLog, snapshot: Snapshot) -> None:
        original(log, snapshot)
        log._unsaved_snapshot = False

    monkeypatch.setattr(RaftLog, 'install', install)


def a_compaction_takes_more_than_the_snapshot_has(monkeypatch: pytest.MonkeyPatch) -> None:
    original = RaftLog.compact

    def compact(log: RaftLog, snapshot: Snapshot, first: int) -> None:
        original(log, snapshot, first)
        log._base_term = log.term(log.commit)
        del log._entries[: log.commit - log.base_index]
        log.base_index = log.commit

    monkeypatch.setattr(RaftLog, 'compact', compact)


def pieces_are_never_sent_again(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(OutgoingSnapshot, 'rewind_if_stalled', lambda outgoing: False)


def a_follower_that_lost_its_pieces_is_not_believed(monkeypatch: pytest.MonkeyPatch) -> None:
    original = OutgoingSnapshot.on_reply

    def answered(outgoing: OutgoingSnapshot, received: int, window_max: int) -> None:
        original(outgoing, max(received, outgoing.received), window_max)

    monkeypatch.setattr(OutgoingSnapshot, 'on_reply', answered)


def each_follower_is_sent_a_snapshot_of_its_own(monkeypatch: pytest.MonkeyPatch) -> None:
    original = SnapshotSender._assign_snapshot

    def point_at_source(sender: SnapshotSender, group: list[FollowerProgress]) -> SnapshotSource:
        fresh = [p for p in group if p.flow is not Flow.SNAPSHOT]
        return original(sender, fresh)

    monkeypatch.setattr(SnapshotSender, '_assign_snapshot', point_at_source)


def the_mark_has_the_membership_of_the_settings(monkeypatch: pytest.MonkeyPatch) -> None:
    original = SnapshotSender.compact

    def compact(sender: SnapshotSender, index: int, data: bytes, digest: bytes) -> None:
        sender._state.memberships.reset(0, sender._config.membership)
        original(sender, index, data, digest)

    monkeypatch.setattr(SnapshotSender, 'compact', compact)


def a_cut_off_membership_stays_in_force(monkeypatch: pytest.MonkeyPatch) -> None:
    original = LogFollower._merge_memberships

    def merge(follower: LogFollower, first: int, memberships: dict) -> None:
        if memberships:
            original(follower, first, memberships)

    monkeypatch.setattr(LogFollower, '_merge_memberships', merge)


def a_membership_counts_once_it_is_committed(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Raft.__init__

    def init(raft: Raft, *args: object) -> None:
        original(raft, *args)
        state = raft._state

        def fall_back() -> None:
            state.membership = state.memberships.at(state.log.commit)
            if state.role is Role.LEADER:
                raft.tracker.group_voters()

        on_membership = (*state.listeners.on_membership, fall_back)
        state.listeners = replace(state.listeners, on_membership=on_membership)
        fall_back()

    monkeypatch.setattr(Raft, '__init__', init)


def a_suspicion_breaks_the_promise_of_a_lease(monkeypatch: pytest.MonkeyPatch) -> None:
    suspect = Elector.suspect_leader
    monkeypatch.setattr(Elector, 'suspect_leader', lambda self, has_left: suspect(self, True))


def a_rebooted_robot_votes_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Elector.__init__

    def init(elector: Elector, *args: object) -> None:
        original(elector, *args)
        elector._promised_at = -elector._config.election_ticks

    monkeypatch.setattr(Elector, '__init__', init)


# Mutations that random faults catch within SEEDS_MAX seeds.
BY_STORM: list[Mutation] = [
    raft_bugs.two_votes_in_a_term,
    raft_bugs.truncation_without_conflict,
    raft_bugs.no_log_check_on_vote,
    raft_bugs.no_match_check_on_append,
    raft_bugs.read_before_a_commit_of_the_term,
    raft_bugs.acknowledgement_before_sync,
    leader_counts_itself_before_sync,
    raft_bugs.heartbeat_commits_what_may_not_match,
    committed_while_the_place_went_to_another,
    learners_count_for_commits,
    an_install_is_not_handed_out,
    an_install_is_not_stored,
    raft_bugs.an_empty_log_over_a_snapshot_seems_new,
    pieces_are_never_sent_again,
    raft_bugs.what_a_lost_robot_acknowledges_counts,
    a_membership_counts_once_it_is_committed,
]
# These take many of those seeds, so only the soaks look for them.
BY_LONG_STORM: list[Mutation] = [
    a_suspicion_breaks_the_promise_of_a_lease,
    raft_bugs.read_without_a_round,
    a_compaction_takes_more_than_the_snapshot_has,
    each_follower_is_sent_a_snapshot_of_its_own,
    a_cut_off_membership_stays_in_force,
]
# These mutations need thousands of seeds or do not affect safety, so each has its own scenario.
BY_SCENARIO: list[tuple[Mutation, Callable[[], None]]] = [
    (
        raft_bugs.commit_by_counting_an_old_term,
        test_replication.test_figure_8_old_term_entry_is_not_committed_by_counting_replicas,
    ),
    (
        raft_bugs.vote_not_durable,
        test_elections.test_vote_is_persisted_before_sending_and_survives_reboot,
    ),
    (
        a_rebooted_robot_votes_at_once,
        test_reads.test_with_leases_a_rebooted_robot_votes_only_after_an_election_timeout,
    ),
    (
        raft_bugs.a_transfer_never_aborts,
        test_transfer.test_a_transfer_to_a_dead_robot_aborts_and_proposals_resume,
    ),
    (
        what_a_voter_asks_never_falls,
        lambda: test_priority.test_lower_priority_robot_leads_if_highest_cannot_win(1),
    ),
    (
        an_install_leaves_what_conflicts_behind_it,
        test_log.test_log_with_snapshots_and_truncation_matches_naive_model,
    ),
    (
        a_follower_that_lost_its_pieces_is_not_believed,
        test_snapshots.test_snapshot_transfer_restarts_after_follower_crash,
    ),
    (
        the_mark_has_the_membership_of_the_settings,
        test_snapshots.test_snapshot_stores_membership_at_its_index,
    ),
]


@pytest.mark.slow
@pytest.mark.parametrize(
    'mutation',
    rest_in_soak(BY_STORM + BY_LONG_STORM, kept=len(BY_STORM)),
    ids=lambda mutation: mutation.__name__,
)
def test_fault_simulation_catches_injected_bug(
    mutation: Mutation, monkeypatch: pytest.MonkeyPatch
) -> None:
    mutation(monkeypatch)
    for seed in range(1, SEEDS_MAX + 1):
        try:
            storm(seed)
        except (AttributeError, TypeError):
            # The mutation no longer fits the code, which does not count as catching it.
            raise
        except Exception as error:  # noqa: BLE001 - whatever it breaks, it is caught
            print(f'seed {seed}: {error}')
            return
    raise AssertionError(f'{SEEDS_MAX} seeds did not catch it')


@pytest.mark.parametrize(
    ('mutation', 'scenario'), BY_SCENARIO, ids=[mutation.__name__ for mutation, _ in BY_SCENARIO]
)
def test_scenario_catches_injected_bug(
    mutation: Mutation, scenario: Callable[[], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    scenario()
    mutation(monkeypatch)
    with pytest.raises(AssertionError):
        scenario()
