"""Each scenario fails when the bug that it covers is injected into Raft."""

from __future__ import annotations

from pathlib import Path

import pytest
from scenario_play import play
from scenario_text import ScenarioFailure
from swarm_testing import raft_bugs
from swarm_testing.raft_bugs import Mutation

from swarm_consensus.core.log.raft import election, quorum, reconfiguration, tracker
from swarm_consensus.core.log.raft.chunks import IncomingSnapshot
from swarm_consensus.core.log.raft.election import Elector
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.log.raft.following import LogFollower
from swarm_consensus.core.log.raft.log import RaftLog
from swarm_consensus.core.log.raft.memberships import Memberships
from swarm_consensus.core.log.raft.progress import Flow, FollowerProgress
from swarm_consensus.core.log.raft.proposals import ProposalIntake, ProposalTracker
from swarm_consensus.core.log.raft.reads import ReadTracker
from swarm_consensus.core.log.raft.reconfiguration import Reconfigurer
from swarm_consensus.core.log.raft.replication import LogReplicator
from swarm_consensus.core.log.raft.snapshots import SnapshotSender
from swarm_consensus.core.log.raft.state import RaftState
from swarm_consensus.core.log.raft.tracker import ProgressTracker
from swarm_consensus.core.log.raft.transfer import LeaderTransfer


def no_check_of_the_quorum(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ProgressTracker, 'is_quorum_active', lambda *_: True)


def a_heard_leader_does_not_matter(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(RaftState, 'has_leader_contact', property(lambda state: False))


def an_old_leader_gets_no_answer(monkeypatch: pytest.MonkeyPatch) -> None:
    original = LogFollower.accept_leader

    def follow(follower: LogFollower, term: int, leader: str, index: int) -> bool:
        return term >= follower._state.term and original(follower, term, leader, index)

    monkeypatch.setattr(LogFollower, 'accept_leader', follow)


def a_late_reject_is_believed(monkeypatch: pytest.MonkeyPatch) -> None:
    def rejected(p: FollowerProgress, index: int, next_guess: int, gap: bool) -> bool:
        p.match = min(p.match, next_guess - 1)
        p.become_probe(next_guess)
        return True

    monkeypatch.setattr(FollowerProgress, 'on_rejected', rejected)


def a_hint_is_ignored(monkeypatch: pytest.MonkeyPatch) -> None:
    original = FollowerProgress.on_rejected
    monkeypatch.setattr(
        FollowerProgress,
        'on_rejected',
        lambda p, index, guess, gap: original(p, index, index, False),
    )


def an_overwritten_write_counts(monkeypatch: pytest.MonkeyPatch) -> None:
    original = RaftLog._truncate

    def truncate(log: RaftLog, first: int) -> None:
        valid = [write.valid_to for write in log._writes]
        original(log, first)
        for write, index in zip(log._writes, valid, strict=True):
            write.valid_to = index

    monkeypatch.setattr(RaftLog, '_truncate', truncate)


def learners_do_not_vote(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Elector._would_vote

    def would_vote(elector: Elector, message: object) -> bool:
        return elector._may_campaign and original(elector, message)

    monkeypatch.setattr(Elector, '_would_vote', would_vote)


def learners_campaign(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Elector, '_may_campaign', property(lambda elector: True))


def each_follower_gets_a_copy(monkeypatch: pytest.MonkeyPatch) -> None:
    original = LogReplicator._send_append

    def send(
        replicator: LogReplicator, first: int, last: int, group: list[FollowerProgress]
    ) -> int:
        return max(original(replicator, first, last, [p]) for p in group)

    monkeypatch.setattr(LogReplicator, '_send_append', send)


def forwards_are_not_remembered(monkeypatch: pytest.MonkeyPatch) -> None:
    original = ProposalIntake._append_forwarded

    def take_in(intake: ProposalIntake, origin: str, request_id: str, data: bytes) -> object:
        intake._appended.clear()
        return original(intake, origin, request_id, data)

    monkeypatch.setattr(ProposalIntake, '_append_forwarded', take_in)


def uncommitted_bytes_are_not_counted(monkeypatch: pytest.MonkeyPatch) -> None:
    original = ProposalTracker.start

    def propose(proposals: ProposalTracker, *args: object) -> None:
        proposals._replicator.uncommitted_bytes = 0
        original(proposals, *args)

    monkeypatch.setattr(ProposalTracker, 'start', propose)


def rank_does_not_matter(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(LeaderTransfer, 'transfer_by_priority', lambda transfer: None)


def a_follower_in_need_of_a_snapshot_is_forgotten(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(SnapshotSender, 'start', lambda sender, group: None)


def a_pending_snapshot_is_waited_for(monkeypatch: pytest.MonkeyPatch) -> None:
    original = FollowerProgress.on_accepted

    def accepted(p: FollowerProgress, index: int) -> None:
        if p.outgoing is None or p.flow is not Flow.SNAPSHOT or index >= p.outgoing.source.index:
            original(p, index)

    monkeypatch.setattr(FollowerProgress, 'on_accepted', accepted)


def a_write_that_a_snapshot_replaced_counts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(RaftLog, '_invalidate_writes_after', lambda log, index: None)


def pieces_that_come_early_are_dropped(monkeypatch: pytest.MonkeyPatch) -> None:
    original = IncomingSnapshot.add_chunk

    def take(incoming: IncomingSnapshot, offset: int, data: bytes) -> None:
        if offset <= incoming.received:
            original(incoming, offset, data)

    monkeypatch.setattr(IncomingSnapshot, 'add_chunk', take)


def the_new_half_is_enough(monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (quorum, tracker, election):
        monkeypatch.setattr(module, 'voter_groups', lambda membership: (membership.voters,))


def the_old_half_is_enough(monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (quorum, tracker, election):
        monkeypatch.setattr(
            module, 'voter_groups', lambda membership: (membership.outgoing or membership.voters,)
        )


def a_joint_phase_is_left_to_who_began_it(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Reconfigurer._on_membership_committed

    def settle(changes: Reconfigurer) -> None:
        if changes._change is not None:
            original(changes)

    monkeypatch.setattr(Reconfigurer, '_on_membership_committed', settle)


def what_is_cut_off_stays_in_force(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Memberships, 'truncate', lambda memberships, first: False)


def a_second_change_is_begun(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Reconfigurer._try_start_change

    def take(changes: Reconfigurer, *args: object) -> object:
        changes.pending_index = 0
        return original(changes, *args)

    monkeypatch.setattr(Reconfigurer, '_try_start_change', take)


def a_stranger_is_made_a_voter(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reconfiguration, 'change_error', lambda membership, voters, learners: '')


def a_removed_leader_stays(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Reconfigurer._on_membership_committed

    def settle(changes: Reconfigurer) -> None:
        original(changes)
        changes._leaving = False

    monkeypatch.setattr(Reconfigurer, '_on_membership_committed', settle)


def only_voters_of_the_latest_membership_campaign(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Elector, '_may_campaign', property(lambda elector: elector._state.is_voter))


def only_members_are_listened_to(monkeypatch: pytest.MonkeyPatch) -> None:
    def is_peer(state: RaftState, robot: str) -> bool:
        return robot != state.robot and robot in state.membership.robots

    monkeypatch.setattr(RaftState, 'is_peer', is_peer)


def any_membership_frees_a_lost_robot(monkeypatch: pytest.MonkeyPatch) -> None:
    original = LogFollower._clear_loss_if_readmitted

    def forget(follower: LogFollower) -> None:
        latest = follower._state.memberships
        follower._state.memberships = Memberships(
            0, Membership(('a', 'b'), ('c',), readmitted=(follower._state.lost,))
        )
        original(follower)
        follower._state.memberships = latest

    monkeypatch.setattr(LogFollower, '_clear_loss_if_readmitted', forget)


def a_loss_is_forgotten_by_any_answer(monkeypatch: pytest.MonkeyPatch) -> None:
    def note(replicator: LogReplicator, p: FollowerProgress, token: str, round_: int = 0) -> bool:
        p.lost = token
        return True

    monkeypatch.setattr(LogReplicator, '_update_loss_token', note)


def a_lease_never_ends(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ReadTracker, '_holds_lease', property(lambda reads: reads._lease_until > 0))


def a_promise_ends_with_the_term(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Elector, '_is_bound_by_lease', property(lambda elector: False))


def a_lease_outlives_the_word_to_campaign(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        ReadTracker, '_holds_lease', property(lambda reads: reads._state.now < reads._lease_until)
    )


def a_repeated_change_is_made_again(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Reconfigurer._try_start_change

    def take(changes: Reconfigurer, *args: object) -> object:
        changes._results.clear()
        return original(changes, *args)

    monkeypatch.setattr(Reconfigurer, '_try_start_change', take)
    monkeypatch.setattr(reconfiguration, 'has_members', lambda membership, voters, learners: False)


def an_installed_snapshot_leaves_the_membership(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Memberships, 'reset', lambda memberships, index, membership: None)


def a_transfer_to_no_voter_goes_on(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(LeaderTransfer, 'abort_if_target_ineligible', lambda transfer: None)


CASES: list[tuple[str, Mutation]] = [
    ('change_repeated', a_repeated_change_is_made_again),
    ('joint_cut_off', what_is_cut_off_stays_in_force),
    ('joint_election', the_old_half_is_enough),
    ('joint_needs_both', the_old_half_is_enough),
    ('joint_needs_both', the_new_half_is_enough),
    ('joint_new_leader', a_joint_phase_is_left_to_who_began_it),
    ('learners_first', a_stranger_is_made_a_voter),
    ('lease', a_lease_never_ends),
    ('lease_term', a_promise_ends_with_the_term),
    ('lease_transfer', a_lease_outlives_the_word_to_campaign),
    ('lost_old_answer', a_loss_is_forgotten_by_any_answer),
    ('lost_old_membership', any_membership_frees_a_lost_robot),
    ('lost_voter_counts_not', raft_bugs.what_a_lost_robot_acknowledges_counts),
    ('removed_leader', a_removed_leader_stays),
    ('removed_leader_crashes', only_voters_of_the_latest_membership_campaign),
    ('removed_robot', a_heard_leader_does_not_matter),
    ('second_change', a_second_change_is_begun),
    ('snapshot_cuts_membership', an_installed_snapshot_leaves_the_membership),
    ('snapshot_joint', a_joint_phase_is_left_to_who_began_it),
    ('snapshot_membership', an_installed_snapshot_leaves_the_membership),
    ('transfer_removed', a_transfer_to_no_voter_goes_on),
    ('unknown_leader', only_members_are_listened_to),
    ('conflict_hint', a_hint_is_ignored),
    ('figure_7', raft_bugs.no_match_check_on_append),
    ('figure_8', raft_bugs.commit_by_counting_an_old_term),
    ('forwarded_twice', forwards_are_not_remembered),
    ('lagging_pre_candidate', raft_bugs.no_log_check_on_vote),
    ('late_reject', a_late_reject_is_believed),
    ('leader_heard', a_heard_leader_does_not_matter),
    ('leader_without_quorum', no_check_of_the_quorum),
    ('learner_votes', learners_campaign),
    ('learner_votes', learners_do_not_vote),
    ('one_append', each_follower_gets_a_copy),
    ('overwritten_write', an_overwritten_write_counts),
    ('older_snapshot', a_follower_in_need_of_a_snapshot_is_forgotten),
    ('priority', rank_does_not_matter),
    ('read_own_term', raft_bugs.read_before_a_commit_of_the_term),
    ('repeated_append', raft_bugs.truncation_without_conflict),
    ('snapshot_durable', raft_bugs.acknowledgement_before_sync),
    ('snapshot_overtaken', a_pending_snapshot_is_waited_for),
    ('snapshot_overwrites_write', a_write_that_a_snapshot_replaced_counts),
    ('snapshot_pieces', pieces_that_come_early_are_dropped),
    ('snapshot_votes', raft_bugs.an_empty_log_over_a_snapshot_seems_new),
    ('stuck_candidate', an_old_leader_gets_no_answer),
    ('throttled_follower', a_follower_in_need_of_a_snapshot_is_forgotten),
    ('transfer_dead', raft_bugs.a_transfer_never_aborts),
    ('uncommitted_bytes', uncommitted_bytes_are_not_counted),
    ('vote_once', raft_bugs.two_votes_in_a_term),
    ('vote_once', raft_bugs.vote_not_durable),
    ('votes', raft_bugs.no_log_check_on_vote),
]


@pytest.mark.parametrize(
    ('scenario', 'mutation'), CASES, ids=[f'{name}-{m.__name__}' for name, m in CASES]
)
def test_scenario_fails_with_injected_bug(
    scenario: str, mutation: Mutation, monkeypatch: pytest.MonkeyPatch
) -> None:
    mutation(monkeypatch)
    with pytest.raises(ScenarioFailure):
        play(Path(__file__).parent / 'scenarios' / f'{scenario}.txt')
