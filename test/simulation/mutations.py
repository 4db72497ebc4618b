"""
Known Raft, agreement and client bugs, each injected by replacing one method for one test.

They are applied by monkeypatching, so swarm_consensus needs no hooks for them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace

import pytest

from swarm_consensus.core.client.attempts import Attempts, UnknownIds
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.raft.changes import begin_change, leave_joint
from swarm_consensus.core.raft.effects import Effects
from swarm_consensus.core.raft.election import Elector
from swarm_consensus.core.raft.entry import HardState
from swarm_consensus.core.raft.following import LogFollower
from swarm_consensus.core.raft.log import RaftLog
from swarm_consensus.core.raft.messages import AppendReply
from swarm_consensus.core.raft.raft import Raft
from swarm_consensus.core.raft.reads import ReadTracker
from swarm_consensus.core.raft.reconfiguration import Reconfigurer
from swarm_consensus.core.raft.replication import LogReplicator
from swarm_consensus.core.raft.state import RaftState
from swarm_consensus.core.runtime_types.config import RuntimeConfig
from swarm_consensus.core.state.deduplication import Deduplication
from swarm_consensus.core.state.image import StateImageWithClientIds
from swarm_consensus.core.state.replicated import ReplicatedState
from swarm_consensus.core.state.sessions import SessionAdmission
from swarm_consensus.features.agreed.protocol.ballots import EpochOutcome
from swarm_consensus.features.agreed.protocol.effects import CaughtUp, Decided
from swarm_consensus.features.agreed.protocol.instance import Instance
from swarm_consensus.features.agreed.runtime.requests import AgreedRequests
from swarm_consensus.features.agreed.runtime.subject import AgreedSubject
from swarm_consensus.features.agreed.runtime.subjects import AgreedSubjects
from swarm_consensus.features.fleet_state.layout import StateImage

Mutation = Callable[[pytest.MonkeyPatch], None]


def commit_by_counting_an_old_term(patch: pytest.MonkeyPatch) -> None:
    """Commit entries of any term once a quorum has them (Raft paper, figure 8)."""
    original = LogReplicator._advance_commit

    def advance(replicator: LogReplicator) -> None:
        start, replicator.term_start = replicator.term_start, 0
        original(replicator)
        replicator.term_start = start

    patch.setattr(LogReplicator, '_advance_commit', advance)


def vote_not_durable(patch: pytest.MonkeyPatch) -> None:
    """Persist the term but not the vote."""
    original = RaftState._take_hard_state

    def take(state: RaftState) -> HardState:
        return replace(original(state), vote='')

    patch.setattr(RaftState, '_take_hard_state', take)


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


def stale_read_after_transfer(patch: pytest.MonkeyPatch) -> None:
    """Serve reads without confirming leadership, so they are stale after a transfer."""
    patch.setattr(LogReplicator, 'confirmed_round', lambda replicator: replicator.round)


def read_before_a_commit_of_the_term(patch: pytest.MonkeyPatch) -> None:
    """Let a new leader serve reads before it knows the commit index."""
    original = ReadTracker.flush_leader

    def flush(reads: ReadTracker) -> None:
        start, reads._replicator.term_start = reads._replicator.term_start, 0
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
        vote, elector._state.vote = elector._state.vote, ''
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


def two_members_at_once(patch: pytest.MonkeyPatch) -> None:
    """Change several voters in one step, without joint consensus."""

    def append(changes: Reconfigurer, voters: Iterable[str], learners: Iterable[str]) -> None:
        losses = [p.lost for p in changes._replicator.followers if p.lost]
        membership = begin_change(changes._state.membership, voters, learners, losses)
        changes._append_membership(leave_joint(membership) if membership.joint else membership)

    patch.setattr(Reconfigurer, 'append_change', append)


def session_table_left_out_of_the_snapshot(patch: pytest.MonkeyPatch) -> None:
    """Omit the sessions from snapshots, so a restored robot forgets applied requests."""
    original = ReplicatedState.image

    def image(state: ReplicatedState, *_: object) -> StateImage:
        whole = original(state)
        if isinstance(whole, StateImageWithClientIds):
            whole = whole.state
        return replace(whole, evicted_index=0, sessions=(), decided=(), results=())

    patch.setattr(ReplicatedState, 'image', image)


def requests_applied_again(patch: pytest.MonkeyPatch) -> None:
    """The state machine does not remember the requests that it has applied."""
    patch.setattr(Deduplication, 'admit', lambda *_: (SessionAdmission.NEW, None))
    patch.setattr(Deduplication, 'store_outcome', lambda *_: None)


def a_lost_robot_votes(patch: pytest.MonkeyPatch) -> None:
    """Let a robot with a damaged disk vote as if it were new."""
    original = RobotRuntime.__init__

    def begin_anew(runtime: RobotRuntime, config: RuntimeConfig, **given: object) -> None:
        restored = given['restored']
        given['restored'] = replace(restored, hard_state=replace(restored.hard_state, lost=''))
        original(runtime, config, **given)

    patch.setattr(RobotRuntime, '__init__', begin_anew)


def agreed_words_not_durable(patch: pytest.MonkeyPatch) -> None:
    """Send agreement statements without ever persisting them."""
    patch.setattr(Instance, '_persist', lambda instance, pending: None)


def agreed_proposal_put_in_again(patch: pytest.MonkeyPatch) -> None:
    """Resubmit a proposal whose epoch ended without its robot, as if it were new."""

    def missed(
        requests: AgreedRequests,
        subject: str,
        topic: AgreedSubject,
        outcome: EpochOutcome,
        now_ns: int,
        outputs: list,
    ) -> None:
        for old in [each for each in topic.own_ballots if each < outcome.epoch]:
            request_id = topic.own_ballots.pop(old).request_id
            if request_id:
                topic.proposals[request_id].epoch = 0
        for old in [each for each in topic.opened if each <= outcome.epoch]:
            del topic.opened[old]

    patch.setattr(AgreedRequests, 'on_epochs_missed', missed)


def agreed_before_what_was_caught_up(patch: pytest.MonkeyPatch) -> None:
    """Evaluate a decided epoch while ignoring the catch-up that preceded it."""
    original = AgreedSubjects.on_decided
    before: dict[AgreedSubjects, dict[str, EpochOutcome]] = {}

    def caught_up(agreed: AgreedSubjects, news: CaughtUp, now_ns: int, outputs: list) -> None:
        old = agreed._outcomes.get(news.subject, EpochOutcome(epoch=0))
        before.setdefault(agreed, {})[news.subject] = old
        catch_up(agreed, news, now_ns, outputs)

    def decided(agreed: AgreedSubjects, ended: Decided, now_ns: int, outputs: list) -> None:
        old = before.get(agreed, {}).pop(ended.subject, None)
        if old is not None:
            agreed._outcomes[ended.subject] = old
        original(agreed, ended, now_ns, outputs)

    catch_up = AgreedSubjects.on_caught_up
    patch.setattr(AgreedSubjects, 'on_caught_up', caught_up)
    patch.setattr(AgreedSubjects, 'on_decided', decided)


def first_answer_of_any_attempt(patch: pytest.MonkeyPatch) -> None:
    """End a call with its first response, although another attempt may still be applied."""
    original = Attempts.on_response

    def answered(attempts: Attempts, result: object, was_unknown: Callable[[], bool]) -> object:
        # Refusals of a repeated id stay correct, so that only concurrent attempts reveal this.
        return original(attempts, result, was_unknown=was_unknown) if was_unknown() else result

    patch.setattr(Attempts, 'on_response', answered)


def attempt_lost_in_a_crash_has_no_effect(patch: pytest.MonkeyPatch) -> None:
    """Trust the refusal of a retry, although a crashed robot may have passed the request on."""
    patch.setattr(Attempts, 'on_lost', Attempts.on_not_executed)


def repeated_id_refused_after_unknown(patch: pytest.MonkeyPatch) -> None:
    """Report the refusal of a repeated id, although its earlier call may have an effect."""
    patch.setattr(UnknownIds, 'add', lambda ids, request_id: None)


MUTATIONS: tuple[Mutation, ...] = (
    commit_by_counting_an_old_term,
    vote_not_durable,
    truncation_without_conflict,
    no_log_check_on_vote,
    stale_read_after_transfer,
    read_before_a_commit_of_the_term,
    acknowledgement_before_sync,
    no_match_check_on_append,
    two_votes_in_a_term,
    heartbeat_commits_what_may_not_match,
    two_members_at_once,
    session_table_left_out_of_the_snapshot,
    requests_applied_again,
    a_lost_robot_votes,
    agreed_words_not_durable,
    agreed_proposal_put_in_again,
    agreed_before_what_was_caught_up,
    first_answer_of_any_attempt,
    attempt_lost_in_a_crash_has_no_effect,
    repeated_id_refused_after_unknown,
)
