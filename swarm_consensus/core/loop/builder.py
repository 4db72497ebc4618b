"""Creates the parts that the loop in robot.py steps, each from the parts before it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from swarm_consensus.core.decide.beliefs.belief_flow import BeliefFlow
from swarm_consensus.core.decide.exchange.evidence_exchange import EvidenceExchange
from swarm_consensus.core.decide.runtime.answer_repeater import AnswerRepeater
from swarm_consensus.core.decide.runtime.forgetting import Forgetting
from swarm_consensus.core.decide.runtime.subject_requests import SubjectRequests
from swarm_consensus.core.log.runtime.differing_logs import DifferingLogs
from swarm_consensus.core.log.runtime.log_applier import LogApplier
from swarm_consensus.core.log.runtime.log_results import LogResults
from swarm_consensus.core.log.runtime.raft_driver import RaftDriver
from swarm_consensus.core.log.runtime.snapshot_taker import SnapshotTaker
from swarm_consensus.core.loop.beat import Beat
from swarm_consensus.core.loop.core_builder import BootOptions, CoreBuilder
from swarm_consensus.core.loop.disk_wait import WatchedStorage
from swarm_consensus.core.loop.frame_receiver import FrameReceiver
from swarm_consensus.core.loop.interface.agreed_level import AgreedLevel
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.feature_loader import FeatureSet, request_types
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.reporting import Reporter
from swarm_consensus.core.loop.request_dispatcher import Handler, RequestDispatcher
from swarm_consensus.core.loop.timer import LoopTimer
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import (
    FrameArrived,
    FramesOutOfReach,
    FrameUnreadable,
    Output,
    Tuned,
)
from swarm_consensus.core.loop.values.ports import Clock
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.members.comparison.releases import OtherReleases
from swarm_consensus.core.members.leader.failure_detector import LeaderFailureDetector
from swarm_consensus.core.members.leader.leadership_transfers import LeadershipTransfers
from swarm_consensus.core.members.leader.placement import LeaderPlacement
from swarm_consensus.core.members.leader.reach import LeaderReachability
from swarm_consensus.core.members.past import BootHistory, LossNotices
from swarm_consensus.core.members.runtime.announcer import Announcer
from swarm_consensus.core.members.runtime.departures import Departures
from swarm_consensus.core.members.runtime.membership_service import MembershipService
from swarm_consensus.core.members.runtime.quorum_advice import QuorumAdvice
from swarm_consensus.core.members.runtime.roaming import Roaming
from swarm_consensus.core.members.runtime.usual_voters import UsualVoters
from swarm_consensus.core.members.runtime.voter_changes import VoterChanges
from swarm_consensus.core.radio.pacing.allowances import Allowances

# Places of the core's own features in the step order (`RuntimePart.order`).
SUBJECTS_ORDER = 0
MEMBERSHIP_ORDER = 20


@dataclass(frozen=True, slots=True)
class FeatureHooks:
    """Live lists of the features that override each hook of a step."""

    on_tick: Sequence[Feature]
    step: Sequence[Feature]
    expire: Sequence[Feature]


@dataclass(frozen=True, slots=True, kw_only=True)
class LoopParts:
    """The parts that only the loop calls. Those that features share are in `Core`."""

    clock: Clock
    timer: LoopTimer
    disk: WatchedStorage
    # Input
    allowances: Allowances
    frame_receiver: FrameReceiver
    request_dispatcher: RequestDispatcher
    # Membership
    boot_history: BootHistory
    swim: MembershipService
    announcer: Announcer
    beat: Beat
    # Decisions
    evidence: EvidenceExchange
    subjects: SubjectRequests
    answers: AnswerRepeater
    # The log and its leader
    raft_driver: RaftDriver
    reach: LeaderReachability
    transfers: LeadershipTransfers
    lost_logs: LossNotices
    # Features and status
    features: FeatureSet
    hooks: FeatureHooks
    reporter: Reporter


def build_robot(config: RuntimeConfig, options: BootOptions) -> tuple[Core, LoopParts]:
    """Create all parts of a robot. Features of equal order run in the order of their addition."""
    base = CoreBuilder(config, options)
    core, admission, swim, profiles = base.build()
    evidence = EvidenceExchange(core)
    features = FeatureSet(core)
    agreed = features.loaded(AgreedLevel)
    flow = BeliefFlow(core.boot.time_ns)
    subjects = SubjectRequests(core, agreed, evidence, admission, flow)
    answers = AnswerRepeater(core, agreed)
    features.add(SUBJECTS_ORDER, subjects, evidence, answers)

    releases = OtherReleases(config.swarm, base.guard.signed_by_member)
    voter_changes = VoterChanges(core)
    reach = LeaderReachability(core)
    placement = LeaderPlacement(core, reach)
    transfers = LeadershipTransfers(core, placement.on_chosen)
    roaming = Roaming(core, evidence, agreed)
    usual_voters = UsualVoters(core, features.with_hook('put_reserved'))
    features.add(MEMBERSHIP_ORDER, profiles, releases, voter_changes, transfers, roaming)
    departures = Departures(core, features.with_hook('robots_out_of_service'))
    features.add(MEMBERSHIP_ORDER, departures, QuorumAdvice(core), usual_voters)
    detector = LeaderFailureDetector(core, may_hold_lease=profiles.may_differ_in_leases)
    features.add(MEMBERSHIP_ORDER, detector, placement, DifferingLogs(core))

    history = BootHistory(
        config.robot, base.nonce, options.incarnation, options.before, base.restored
    )
    raft_driver = _build_raft_driver(core, features, base, transfers, voter_changes)
    reporter = Reporter(
        core,
        features,
        flow=flow,
        pace=evidence.pace,
        counters=base.guard.counters,
        allowances=base.allowances,
        swim=swim,
        admission=admission,
    )
    receiver = FrameReceiver(
        core,
        features,
        guard=base.guard,
        boot_history=history,
        swim=swim,
        reach=reach,
        roaming=roaming,
        admission=admission,
        profiles=profiles,
        releases=releases,
    )
    handlers = _input_handlers(evidence, reporter, receiver)
    announcer = Announcer(core, agreed)
    return core, LoopParts(
        clock=options.clock,
        timer=LoopTimer(
            core,
            features,
            swim=swim,
            evidence=evidence,
            raft_driver=raft_driver,
            reporter=reporter,
            silence_watches=(roaming, detector),
        ),
        disk=base.disk,
        allowances=base.allowances,
        frame_receiver=receiver,
        request_dispatcher=RequestDispatcher(handlers, features, admission, core.members),
        boot_history=history,
        swim=swim,
        announcer=announcer,
        beat=Beat(core, announcer=announcer, swim=swim, evidence=evidence, reporter=reporter),
        evidence=evidence,
        subjects=subjects,
        answers=answers,
        raft_driver=raft_driver,
        reach=reach,
        transfers=transfers,
        lost_logs=LossNotices(),
        features=features,
        hooks=FeatureHooks(
            features.with_hook('on_tick'), features.with_hook('step'), features.with_hook('expire')
        ),
        reporter=reporter,
    )


def _build_raft_driver(
    core: Core,
    features: FeatureSet,
    base: CoreBuilder,
    transfers: LeadershipTransfers,
    voter_changes: VoterChanges,
) -> RaftDriver:
    snapshots = SnapshotTaker(core, base.limits)
    forgetting = Forgetting(core)
    features.add(MEMBERSHIP_ORDER, base.limits, snapshots, forgetting)
    results = LogResults(core, features)
    applier = LogApplier(
        core,
        features,
        decoder=base.decoder,
        results=results,
        limits=base.limits,
        snapshots=snapshots,
        forgetting=forgetting,
    )
    return RaftDriver(
        core,
        features,
        decoder=base.decoder,
        applier=applier,
        results=results,
        transfers=transfers,
        voter_changes=voter_changes,
    )


def _input_handlers(
    evidence: EvidenceExchange, reporter: Reporter, receiver: FrameReceiver
) -> dict[type[Any], Handler]:
    """Return the handlers of the inputs that belong to no feature."""

    def on_tuned(settings: Tuned, now_ns: int, outputs: list[Output]) -> None:
        evidence.tune(settings.weight, settings.belief_resend_ns)
        reporter.period_ns = settings.status_period_ns

    return {
        Tuned: on_tuned,
        FrameUnreadable: receiver.count_unreadable,
        FramesOutOfReach: receiver.count_unreadable,
    }


def input_types() -> list[type[Any]]:
    """Import and return all input types of the runtime."""
    types: list[type[Any]] = [FrameArrived, FrameUnreadable, FramesOutOfReach, Tuned]
    for own in (SubjectRequests, AnswerRepeater, VoterChanges, LeadershipTransfers, Departures):
        types += own.requests + own.requests_at_boot
    for manifest in manifests():
        for part in manifest.runtime:
            types += request_types(manifest, part.requests + part.requests_at_boot)
    return types
