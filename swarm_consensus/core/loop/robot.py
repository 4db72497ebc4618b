"""
Runtime of one robot: turns frames, beliefs and requests into frames, log writes and decisions.

Every step has the same order: receive, step the protocols, persist, send, apply, publish.
core/raft/effects.py defines which messages may be sent before the disk write.
"""

from __future__ import annotations

from collections.abc import Sequence
from random import Random
from typing import TYPE_CHECKING, Any, TypeVar

from swarm_consensus.core.base.behaviour import CURRENT, Behaviour
from swarm_consensus.core.base.records import RECORDS_LOST_KEY, Record, has_generation
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.comparison.exchange import ProfileExchange
from swarm_consensus.core.decisions.belief_flow import BeliefFlow
from swarm_consensus.core.decisions.types import LIVE_FORMAT
from swarm_consensus.core.fusion.evidence_exchange import EvidenceExchange
from swarm_consensus.core.loop.departures import Departures
from swarm_consensus.core.loop.disk_wait import WatchedStorage
from swarm_consensus.core.loop.feature_loader import FeatureSet, request_types
from swarm_consensus.core.loop.leadership_transfers import LeadershipTransfers
from swarm_consensus.core.loop.message_dispatcher import MessageDispatcher
from swarm_consensus.core.loop.quorum_advice import QuorumAdvice
from swarm_consensus.core.loop.raft_driver import RaftDriver
from swarm_consensus.core.loop.reporting import Reporter
from swarm_consensus.core.loop.request_dispatcher import RequestDispatcher
from swarm_consensus.core.loop.roaming import Roaming
from swarm_consensus.core.loop.subject_requests import SubjectRequests
from swarm_consensus.core.loop.usual_voters import UsualVoters
from swarm_consensus.core.loop.voter_changes import VoterChanges, initialize_log
from swarm_consensus.core.manifest import manifests
from swarm_consensus.core.membership.admission import Admission
from swarm_consensus.core.membership.log_members import LogMembers
from swarm_consensus.core.membership.past import LossNotices, Past
from swarm_consensus.core.membership.peer_tracker import PeerTracker
from swarm_consensus.core.membership.reach import Reach
from swarm_consensus.core.raft.entry import Restored
from swarm_consensus.core.raft.raft import Raft
from swarm_consensus.core.raft.status import Role
from swarm_consensus.core.runtime.agreed_level import AgreedLevel
from swarm_consensus.core.runtime.carried_items import CarriedItems
from swarm_consensus.core.runtime.core import BootInfo, Core
from swarm_consensus.core.runtime.features import Feature
from swarm_consensus.core.runtime.formats import NEWEST_FORMAT, Formats, KnownFormat, known_format
from swarm_consensus.core.runtime.lease_clock import LeaseClock
from swarm_consensus.core.runtime.membership_service import MembershipService
from swarm_consensus.core.runtime.ports import Clock, Transport
from swarm_consensus.core.runtime.proposals import Proposals
from swarm_consensus.core.runtime.raft_settings import raft_config
from swarm_consensus.core.runtime.requests import Requests
from swarm_consensus.core.runtime.sender import Sender, open_outbox
from swarm_consensus.core.runtime.wire import KINDS, MESSAGES
from swarm_consensus.core.runtime_types.config import RuntimeConfig
from swarm_consensus.core.runtime_types.events import (
    FrameArrived,
    FramesOutOfReach,
    FrameUnreadable,
    Input,
    Outdated,
    Output,
    Tuned,
)
from swarm_consensus.core.runtime_types.request_ids import RequestIds
from swarm_consensus.core.state.commands import COMMANDS, AnyCommand
from swarm_consensus.core.state.replicated import ReplicatedState
from swarm_consensus.core.state.snapshots import restore_state
from swarm_consensus.core.storage.port import Storage
from swarm_consensus.core.subjects.belief_health import NoEvidence
from swarm_consensus.core.subjects.coordinator import DecisionCoordinator
from swarm_consensus.core.subjects.messages import DecisionsRestored
from swarm_consensus.core.transport.allowances import Allowances
from swarm_consensus.core.transport.codec import Codec
from swarm_consensus.core.transport.frame import (
    DIRECT_BIT,
    DIRECT_FORMAT,
    FrameCounters,
    TrafficClass,
)
from swarm_consensus.core.transport.guard import Guard
from swarm_consensus.core.transport.hashes import swarm_hash

if TYPE_CHECKING:
    from swarm_consensus.core.transport.keyring import Keyring
    from swarm_consensus.core.transport.keys import Keys

FeatureT = TypeVar('FeatureT', bound=Feature)
# Enum member lookup is slow, and this code runs for every request.
_AGREEMENT = TrafficClass.AGREEMENT
# Places of the core's own features in the step order (`RuntimePart.order`).
SUBJECTS_ORDER = 0
MEMBERSHIP_ORDER = 20


def input_types() -> list[type[Any]]:
    """Import and return all input types of the runtime."""
    found: list[type[Any]] = [FrameArrived, FrameUnreadable, FramesOutOfReach, Tuned]
    for own in (SubjectRequests, VoterChanges, LeadershipTransfers, Departures):
        found += own.requests + own.requests_at_boot
    for manifest in manifests():
        for part in manifest.runtime:
            found += request_types(manifest, part.requests + part.requests_at_boot)
    return found


class RobotRuntime:
    """
    The runtime of one robot.

    :param storage: storage opened for this robot and swarm; the runtime closes it.
    :param incarnation: number of this boot, from the storage.
    :param restored: state restored from the storage.
    :param before: number of the previous boot according to the storage; None if unknown.
    :param random: random generator, seeded differently for every robot and boot.
    :param records: restored records of this robot's agreement messages and of the shared state.
    :param records_lost: whether some of the records were lost.
    :param keys: this robot's keys; None if the swarm has no keys, so nothing is signed.
    :param keyring: the keyring to keep up to date; by default a new one from `keys`.
    :param codec: codec for the message batches in frames.
    :param commands: codec for the commands in the log.
    :param behaviour: a replay passes that of the recorded release.
    :param arguments: arguments for features, as their manifests declare them.
    :ivar features: the robot's features.
    :ivar keyring: the valid keys and their roles; None if the swarm has no keys.
    :ivar disk: the storage, which signals when it is writing.
    """

    def __init__(
        self,
        config: RuntimeConfig,
        *,
        clock: Clock,
        transport: Transport,
        storage: Storage,
        incarnation: int,
        restored: Restored,
        random: Random,
        records: Sequence[Record] = (),
        records_lost: bool = False,
        before: int | None = None,
        keys: Keys | None = None,
        keyring: Keyring | None = None,
        codec: Codec[Any] = MESSAGES,
        commands: Codec[AnyCommand] = COMMANDS,
        behaviour: Behaviour = CURRENT,
        **arguments: Any,
    ) -> None:
        now_ns = clock.now_ns()
        self._config = config
        self._clock = clock
        behaviour = behaviour.limited_to(known_format(config))
        self._behaviour = behaviour
        self.disk = storage = WatchedStorage(storage)
        self._incarnation = incarnation
        nonce = random.getrandbits(63)
        if known_format(config) >= DIRECT_FORMAT:
            nonce |= DIRECT_BIT
        counters = FrameCounters()
        kept = None
        if has_generation(records):
            from swarm_consensus.core.recovery.generation import stored_generation

            kept = stored_generation(records)
        name_hash = swarm_hash(config.swarm)
        swarm = name_hash ^ kept.mark if kept else name_hash
        self.keyring = keyring = None if keys is None else keyring or keys.keyring()
        signer = None
        verifier = None
        macs = None
        if keys is not None and keyring is not None:
            signer, verifier, macs = keys.authentication(keyring)
        self._allowances = Allowances()
        self._guard: Guard[object] = Guard(
            robot=config.robot,
            nonce=nonce,
            swarm=None if kept and kept.apart else swarm,
            robots=config.robots,
            codec=codec,
            frame_bytes_max=config.frame_bytes_max,
            verifier=verifier,
            counters=counters,
            guests_max=config.members_max if config.open_membership else 0,
            format_max=behaviour.newest_format or NEWEST_FORMAT,
            macs=macs if behaviour.checks_macs else None,
            allowances=self._allowances if behaviour.limits_senders else None,
            stations=bool(arguments.get('stations')),
            station_swarm=name_hash,
        )
        new = restored.snapshot is None and not restored.entries
        restored = initialize_log(config, storage, incarnation, restored)
        if config.rejoin and new and not records_lost:
            # The disk is new, so the agreement records were lost along with the log.
            records_lost = True
            storage.write_records((Record(RECORDS_LOST_KEY, b''),))
        if kept is not None:
            restored = kept.start_from(restored, config.robot)
        self._raft = Raft(raft_config(config), restored, random)
        self._raft.host.skips_repeated_replies = behaviour.skips_repeated_replies
        self._state = ReplicatedState()
        if restored.snapshot is not None and restored.snapshot.mark.index:
            restore_state(self._state, restored.snapshot.data)
        self._formats = Formats(config, self._state, now_ns)
        self._request_ids = RequestIds(config.robot, incarnation)
        self._members = PeerTracker(
            config,
            incarnation,
            nonce,
            now_ns,
            signed=keys is not None,
            liars=keys.public.faults_max if keys and keys.public else 0,
        )
        self._losses = LossNotices()
        self._past = Past(config.robot, nonce, incarnation, before, restored)
        self._swim = MembershipService(
            config, incarnation, self._members, keyring, Random(nonce), self._guard.forget
        )
        self._coordinator = DecisionCoordinator(config, self._state, self._request_ids)
        outbox = open_outbox(
            config,
            swarm=swarm,
            incarnation=incarnation,
            nonce=nonce,
            signer=signer,
            counters=counters,
            now_ns=now_ns,
        )
        outbox.framer.macs = macs
        self._sender = Sender(
            config,
            outbox,
            transport,
            self._members,
            self._coordinator.dropped,
            self._formats,
            lambda: self._state.index,
            now_ns,
            behaviour=behaviour,
        )
        self._restored = (
            self._state.ledger.newest_in_force() if behaviour.publishes_restored_decisions else ()
        )
        self._touched: set[str] = set()
        self._requests = Requests()
        self._log_members = LogMembers(config, self._raft)
        self._proposals = Proposals(
            config,
            self._raft,
            self._state,
            self._request_ids,
            self._refusal_reason,
            commands,
            admits_repeats=behaviour.admits_repeated_requests,
        )
        self._lease_clock = LeaseClock(config.time_period_ns, self._state.keyvalue.leases.time_ms)
        core = Core(
            config=config,
            boot=BootInfo(
                swarm=swarm,
                incarnation=incarnation,
                nonce=nonce & ~DIRECT_BIT,
                time_ns=now_ns,
                records=records,
                records_lost=records_lost,
                disk_is_new=new or bool(restored.hard_state.lost),
            ),
            random=random,
            storage=storage,
            behaviour=behaviour,
            keys=keys,
            keyring=keyring,
            verifier=verifier,
            arguments=arguments,
            raft=self._raft,
            state=self._state,
            members=self._members,
            log_members=self._log_members,
            sender=self._sender,
            coordinator=self._coordinator,
            requests=self._requests,
            request_ids=self._request_ids,
            proposals=self._proposals,
            commands=commands,
            lease_clock=self._lease_clock,
            carried=CarriedItems(),
            touched=self._touched,
            log_held=lambda: self._work.held,
            refusal_reason=self._refusal_reason,
        )
        self._coordinator.peers_keep_tables = self._peers_keep_tables
        self._evidence = EvidenceExchange(core, swarm=swarm, signer=signer)
        if behaviour.tracks_absences:
            absences = self._coordinator.subjects.absences
            absences.silence_ns = self._evidence.present.silence_ns
            absences.incarnation = lambda robot: self._members.silence(robot, 0)[1]
        self.features = features = FeatureSet(core)
        self._agreed = features.loaded(AgreedLevel)
        self._admission = Admission(config, self._raft, self._members, self._log_members)
        flow = BeliefFlow(now_ns)
        self._subjects = SubjectRequests(core, self._agreed, self._evidence, self._admission, flow)
        self._transfers = LeadershipTransfers(core)
        voter_changes = VoterChanges(core)
        features.add(SUBJECTS_ORDER, self._subjects, self._evidence)
        self._profiles = ProfileExchange(core, self._formats, self._swim)
        features.add(MEMBERSHIP_ORDER, self._profiles, voter_changes, self._transfers)
        roaming = Roaming(core, self._evidence, self._agreed)
        features.add(MEMBERSHIP_ORDER, roaming, Departures(core, self._formats), QuorumAdvice(core))
        features.add(MEMBERSHIP_ORDER, UsualVoters(core, features.having('put_reserved')))
        self._stepping = features.having('step')
        self._timed = features.having('pass_time')
        self._on_ticks = features.having('on_tick')
        self._expiring = features.having('expire')
        self._waking = features.having('idle_ticks')
        self._reach = Reach(config, self._raft, self._members, nonce, self._sender.offer)
        self._work = RaftDriver(
            core,
            formats=self._formats,
            transfers=self._transfers,
            voter_changes=voter_changes,
            features=features,
            linger_ns=config.linger_ns if behaviour.delays_commit_notices else 0,
            in_log_order=behaviour.publishes_in_log_order,
        )
        self._reporter = Reporter(
            core,
            flow=flow,
            counters=counters,
            allowances=self._allowances,
            swim=self._swim,
            features=features,
            formats=self._formats,
            admission=self._admission,
            handovers=self._behaviour.hands_over_leadership,
        )
        self._message_dispatcher = MessageDispatcher(
            core,
            self._guard,
            past=self._past,
            swim=self._swim,
            reach=self._reach,
            roaming=roaming,
            agreed=self._agreed,
            features=features,
            work=self._work,
            formats=self._formats,
            admission=self._admission,
        )
        count = self._message_dispatcher.count
        self._request_dispatcher = RequestDispatcher(
            {Tuned: self._tune, FrameUnreadable: count, FramesOutOfReach: count},
            features,
            self._admission,
            self._members,
        )
        self._origin_ns = now_ns
        self._ticks_done = 0
        self._worked_tick = 0
        self._skipped_ticks_max = config.heartbeat_ticks - 2 if behaviour.skips_idle_work else 0
        self._planned_ticks = 1
        # Cached next wake-up time; None if it must be recomputed.
        self._wake_ns: int | None = None
        self._stopped = False

    @property
    def format_in_force(self) -> int:
        """Return the newest format that all members support; thread-safe."""
        return self._state.format

    @property
    def correlations(self) -> dict[str, float]:
        """Return the `correlation` in force, by the name of the policy."""
        return self._coordinator.policies.correlations()

    @property
    def fenced(self) -> str:
        """Return why this robot serves nothing in this boot, or '' if it is not fenced."""
        fence = self._message_dispatcher.fence
        return str(fence.fenced_finding or '') if fence else ''

    @property
    def state(self) -> ReplicatedState:
        """Return the replicated state as applied locally, for reading only."""
        return self._state

    def feature(self, kind: type[FeatureT]) -> FeatureT:
        """Return a feature, which is loaded if necessary."""
        return self.features.load(kind)

    # -- the loop -----------------------------------------------------------------------------

    def step(self, inputs: Sequence[Input]) -> list[Output]:
        """
        Process the inputs, run all due work and return the outputs.

        Followers learn of new commits with the next message, or on `flush`.
        """
        outputs: list[Output] = []
        if self._stopped:
            return outputs
        now_ns = self._clock.now_ns()
        self._allowances.begin_step(now_ns, self._raft.leader)
        self._sender.begin_step(now_ns)
        notice = self._sender.commit_notice
        ticked = self._tick(now_ns)
        concerned = ticked or not inputs
        if ticked and inputs and self._can_skip_tick(now_ns):
            ticked = False
        for item in inputs:
            concerned |= self._take(item, now_ns, outputs)
            if self._stopped:
                return outputs
        if not concerned and self._is_early(now_ns) and self._evidence_can_wait():
            # The frames were for other robots, or had only evidence that the leader will judge.
            self._touched.clear()
            return outputs
        self._wake_ns = None
        if ticked:
            self._worked_tick = self._ticks_done
            self._on_tick(now_ns, outputs)
            self._reach.step(now_ns, outputs)
            if self._stopped:
                return outputs
        self._transfers.forward_pending(now_ns, outputs)
        if not self._members.probing:
            if self._restored:
                answer = self._coordinator.support.with_age_or_expired
                restored = tuple(answer(decision, now_ns) for decision in self._restored)
                outputs.append(DecisionsRestored(restored))
                self._restored = ()
            self._swim.step(self._sender, now_ns, outputs)
            self._evidence.send_pending(self._sender, now_ns)
            self._subjects.evaluate_due(ticked, now_ns, outputs)
            self._work.carry_out(now_ns, outputs)
            if self._work.outdated:
                self._stopped = True
                outputs.append(Outdated(self._work.outdated))
                return outputs
            if self._work.move_time(now_ns):
                self._work.carry_out(now_ns, outputs)
            self._step_features(ticked, now_ns, outputs)
        self._touched.clear()
        if notice is not None and notice is self._sender.commit_notice and not self._notice_waits():
            # The loop stays busy and no append has carried the commit notice, so send it now.
            self._sender.send_commit_notice()
        self._sender.send(acks=True)
        if ticked:
            for feature in self._expiring:
                if not feature.dormant:
                    feature.expire(now_ns, outputs)
        self._reporter.report(outputs, now_ns, ticked)
        return outputs

    def _step_features(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Step each feature. If it proposes commands, pass them to Raft and step it again."""
        proposals = self._proposals
        for feature in self._stepping:
            if feature.dormant:
                continue
            made = proposals.proposed_count
            rounds = 1
            feature.step(ticked, now_ns, outputs)
            while proposals.proposed_count != made:
                self._work.carry_out(now_ns, outputs)
                if rounds == feature.rounds_max:
                    break
                made = proposals.proposed_count
                rounds = rounds + 1
                feature.step(ticked, now_ns, outputs)

    def sleep_ns(self) -> int:
        """Return how long the runtime can sleep if no input arrives."""
        if self._stopped:
            return SECOND
        now_ns = self._clock.now_ns()
        if self._wake_ns is None:
            self._wake_ns = self._next_wake_ns(now_ns)
        return max(0, self._wake_ns - now_ns)

    def _next_wake_ns(self, now_ns: int) -> int:
        """Return the next wake-up time if no input arrives."""
        self._planned_ticks = self._idle_ticks(now_ns)
        wake_ns = self._origin_ns + (self._ticks_done + self._planned_ticks) * self._config.tick_ns
        for due_ns in (self._agreed.due_ns if self._agreed else None, self._sender.due_ns):
            if due_ns is not None and due_ns < wake_ns:
                wake_ns = due_ns
        return min(wake_ns, self._work.notice_due_ns) if self._notice_waits() else wake_ns

    def _notice_waits(self) -> bool:
        """Return whether a commit notice waits for the next append; not among many learners."""
        sender = self._sender
        return (
            sender.now_ns < self._work.notice_due_ns
            and sender.commit_notice is not None
            and not sender.overlay.large
        )

    def _idle_ticks(self, now_ns: int) -> int:
        """Return the number of ticks, at least 1, until a timer may be due."""
        if self._members.probing or self._work.held or self._proposals.has_pending:
            return 1
        ticks = self._swim.idle_ticks
        for feature in self._waking:
            if not feature.dormant and (due := feature.idle_ticks(now_ns)) < ticks:
                ticks = due
                if ticks <= 1:
                    return 1
        due_ns = min(self._members.presence_due_ns, self._reporter.due_ns, self._formats.due_ns)
        if (lease_ns := self._lease_clock.due_ns) is not None:
            due_ns = min(due_ns, lease_ns)
        ticks = min(ticks, -(-(due_ns - now_ns) // self._config.tick_ns))
        if not self._log_members.guest:
            ticks = min(ticks, self._raft.idle_ticks())
        return max(1, ticks)

    def flush(self) -> None:
        """Send the messages held back for batching; call before the thread sleeps."""
        if not self._stopped and not self._notice_waits() and self._sender.send_commit_notice():
            self._wake_ns = None

    def send_keepalive(self) -> None:
        """Send a heartbeat; called from another thread while `disk` is writing."""
        if self._stopped or self._members.probing:
            return
        self._sender.now_ns = now_ns = self._clock.now_ns()
        self._present(now_ns)
        alive = self._raft.sign_of_life()
        if alive is not None:
            self._sender.offer(alive.message, alive.to)
        self._sender.send()

    def announce_shutdown(self) -> None:
        """Notify the peers that this robot is leaving; only `close` may follow."""
        if not self._stopped and not self._members.probing:
            if self._behaviour.hands_over_leadership:
                self._work.hand_over()
            self._swim.leave(self._sender)
        self._stopped = True

    def close(self) -> None:
        """Release the storage; nothing else may be called afterwards."""
        self._stopped = True
        self.disk.close()

    def _tick(self, now_ns: int) -> bool:
        due = (now_ns - self._origin_ns) // self._config.tick_ns
        passed = due - self._ticks_done
        if passed <= 0:
            return False
        self._ticks_done = due
        if self._members.probing:
            return True
        overloaded = self._sender.links.repair.overloaded(now_ns)
        self._swim.pass_time(passed, self._planned_ticks, overloaded)
        ticks_max = self._planned_ticks + self._config.heartbeat_ticks
        self._work.pass_time(passed, ticks_max)
        for feature in self._timed:
            if not feature.dormant:
                feature.pass_time(passed, ticks_max)
        # Recomputed if the runtime goes to sleep.
        self._planned_ticks = 1
        return True

    def _can_skip_tick(self, now_ns: int) -> bool:
        """
        Return whether the periodic work can wait, because an input has ended a sleep early.

        No timer is due then, and the input is handled sooner. The work still runs about once per
        heartbeat, as on an idle robot.
        """
        skipped = self._ticks_done - self._worked_tick
        return skipped <= self._skipped_ticks_max and self._is_early(now_ns)

    def _is_early(self, now_ns: int) -> bool:
        """Return whether the planned wake-up has not been reached, so that no timer is due."""
        return self._wake_ns is not None and now_ns < self._wake_ns

    def _evidence_can_wait(self) -> bool:
        """Return whether the evidence of this step, if any, can wait for the planned wake-up."""
        if self._evidence.needs_step:
            return False
        return not self._touched or self._subjects.can_defer_evaluation(self._planned_ticks)

    def _on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        self._losses.look(self._raft.forgetful, outputs)
        if self._members.probe_ended(now_ns, self._past.told):
            again = self._past.verdict()
            if again is not None:
                self._stopped = True
                outputs.append(again)
                return
            if not self._members.all_near:
                self._raft.keep_apart()
            self._request_dispatcher.dispatch_queued(now_ns, outputs)
        self._members.expire(now_ns)
        self._sender.overlay.update(now_ns)
        self._present(now_ns)
        self._evidence.present.update(self._members.alive(now_ns), self._members.left)
        if not self._members.probing:
            if (known := self._formats.take_announcement(now_ns)) is not None:
                self._announce_format(known)
                self._profiles.announce()
            if self._formats.allows(KINDS[NoEvidence].format):
                no_evidence = self._coordinator.belief_health.message_due(
                    now_ns, self._sender.overlay.stretch
                )
                if no_evidence is not None:
                    self._sender.offer(no_evidence)
            for feature in self._on_ticks:
                if not feature.dormant:
                    feature.on_tick(now_ns, outputs)
            if self._raft.role is Role.LEADER:
                newer = self._formats.upgrade_to_propose(
                    self._raft.membership, self._members, now_ns
                )
                if newer is not None:
                    for feature in self.features.all:
                        feature.propose_format(newer, now_ns, outputs)

    def _announce_format(self, known: KnownFormat) -> None:
        """Tell the neighbours. In a large swarm, each robot and the leader also tell each other."""
        self._sender.gossip_later(known)
        leader = self._raft.leader
        neighbours = self._sender.overlay.audience
        if (
            leader
            and neighbours
            and leader not in neighbours
            and self._behaviour.announces_format_to_leader
        ):
            self._sender.offer(known, () if leader == self._config.robot else (leader,))

    def _present(self, now_ns: int) -> None:
        """Send the heartbeat, if it is due."""
        if now_ns < self._members.presence_due_ns:
            return
        standing = self._agreed.standing_hash if self._agreed else 0
        pressure = self._sender.pressure(TrafficClass.BELIEF)
        presence = self._members.presence_due(now_ns, standing, pressure)
        if presence is not None:
            self._sender.offer_heartbeat(presence)

    # -- inputs ------------------------------------------------------------------------------------

    def _take(self, item: Input, now_ns: int, outputs: list[Output]) -> bool:
        """Process an input and return whether it may require further work."""
        if type(item) is FrameArrived:
            concerned = self._message_dispatcher.frame(item, now_ns, outputs)
            self._stopped = self._message_dispatcher.ended
            return concerned
        self._request_dispatcher.dispatch(item, now_ns, outputs)
        return True

    def _refusal_reason(self, of_class: TrafficClass = TrafficClass.LOG) -> str:
        """Return why this robot refuses proposals for a traffic class, or '' if it accepts them."""
        agreed = of_class is _AGREEMENT
        if not agreed and (reason := self._log_members.guest_reason or self._admission.outside):
            return reason
        if (self._agreed and self._agreed.paused_by_full_disk) if agreed else self._work.held:
            return 'the disk of this robot is full'
        return self._sender.overload_reason(of_class)

    def _peers_keep_tables(self) -> bool:
        return self._formats.is_known_to_all(LIVE_FORMAT, self._members, self._sender.now_ns)

    def _tune(self, settings: Tuned, now_ns: int, outputs: list[Output]) -> None:
        self._coordinator.weight = settings.weight
        self._evidence.set_resend_interval(settings.belief_resend_ns)
        self._reporter.period_ns = settings.status_period_ns
