"""
Known Raft, agreement and client bugs, each injected by replacing one method for one test.

They are applied by monkeypatching, so swarm_consensus needs no hooks for them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace

import pytest
from swarm_testing import raft_bugs
from swarm_testing.raft_bugs import Mutation

from swarm_consensus.core.client.attempts import Attempts, UnknownIds
from swarm_consensus.core.log.raft.changes import begin_change, leave_joint
from swarm_consensus.core.log.raft.reconfiguration import Reconfigurer
from swarm_consensus.core.log.state.deduplication import Deduplication
from swarm_consensus.core.log.state.image import StateImageWithClientIds
from swarm_consensus.core.log.state.replicated import ReplicatedState
from swarm_consensus.core.log.state.sessions import SessionAdmission
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.features.agreed.protocol.ballots import EpochOutcome
from swarm_consensus.features.agreed.protocol.effects import CaughtUp, Decided
from swarm_consensus.features.agreed.protocol.instance import Instance
from swarm_consensus.features.agreed.runtime.requests import AgreedRequests
from swarm_consensus.features.agreed.runtime.subject import AgreedSubject
from swarm_consensus.features.agreed.runtime.subjects import AgreedSubjects
from swarm_consensus.features.fleet.fleet_state.layout import StateImage


def two_members_at_once(patch: pytest.MonkeyPatch) -> None:
    """Change several voters in one step, without joint consensus."""

    def append(changes: Reconfigurer, voters: Iterable[str], learners: Iterable[str]) -> None:
        losses = [p.lost for p in changes._tracker.followers if p.lost]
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
    raft_bugs.commit_by_counting_an_old_term,
    raft_bugs.vote_not_durable,
    raft_bugs.truncation_without_conflict,
    raft_bugs.no_log_check_on_vote,
    raft_bugs.read_without_a_round,
    raft_bugs.read_before_a_commit_of_the_term,
    raft_bugs.acknowledgement_before_sync,
    raft_bugs.no_match_check_on_append,
    raft_bugs.two_votes_in_a_term,
    raft_bugs.heartbeat_commits_what_may_not_match,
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
