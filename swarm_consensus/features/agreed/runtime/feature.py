"""
Executes the agreement's effects (features/agreed/protocol/effects.py): persist, send, evaluate,
publish.

Messages are sent only after they are persisted. While the disk is full, this level is paused: the
robot appears crashed to its peers and resumes once space is available.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from typing import Any

from swarm_consensus.core.base.records import RECORDS_LOST_KEY, Record
from swarm_consensus.core.base.scale import Scale
from swarm_consensus.core.decide.beliefs.messages import DecisionMade, DecisionRepeated
from swarm_consensus.core.decide.values.types import Level
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.interface.agreed_level import AgreedLevel
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import ticks_until
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.core.radio.keys.threshold_coin import ThresholdCoin
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES, record_codec
from swarm_consensus.core.radio.wire.frame import Frame, TrafficClass, batch_bytes_max
from swarm_consensus.core.storage.errors import StorageFull
from swarm_consensus.features.agreed.manifest import MANIFEST
from swarm_consensus.features.agreed.protocol.agreement import Agreement
from swarm_consensus.features.agreed.protocol.config import AgreementConfig
from swarm_consensus.features.agreed.protocol.effects import (
    KEPT_TYPES,
    AgreementEffects,
    AgreementSend,
    Kept,
)
from swarm_consensus.features.agreed.protocol.messages import Message, Piece, Statement
from swarm_consensus.features.agreed.runtime.accusations import Accusation, Accusations
from swarm_consensus.features.agreed.runtime.limit import limit_findings
from swarm_consensus.features.agreed.runtime.linger import Linger
from swarm_consensus.features.agreed.runtime.outcomes import (
    BALLOT_OVERHEAD_BYTES,
    OUTCOME_OVERHEAD_BYTES,
)
from swarm_consensus.features.agreed.runtime.pacer import Pacer
from swarm_consensus.features.agreed.runtime.retention import AgesKept, InstancesUsed, Retention
from swarm_consensus.features.agreed.runtime.subjects import AgreedSubjects
from swarm_consensus.features.agreed.settings import AgreedSettings

PIECE_BYTES_MAX = 8192
# Maximum number of ticks to catch up on after a pause; the timers of this level need no more.
TICKS_MAX = 8
# Number of ticks that count as one while messages wait for the byte budget.
WAITING_TICKS = 32
# Maximum number of heartbeats with a different state hash before this robot resynchronizes.
PATIENCE_MAX = 16

RECORDS = record_codec(MANIFEST)


def agreement_config(config: RuntimeConfig, lost: bool) -> AgreementConfig:
    """
    Return the agreement configuration.

    :param lost: whether the records of this robot's earlier messages were lost.
    """
    frame_bytes = batch_bytes_max(TrafficClass.AGREEMENT, config.frame_bytes_max)
    settings = config.of(AgreedSettings)
    names = [policy.name for policy in config.policies if policy.level is Level.AGREED]
    return AgreementConfig(
        robot=config.robot,
        # A guest gets its own slot in an agreement that never runs.
        robots=config.robots + ((config.robot,) if config.guest else ()),
        faults_max=settings.faults,
        lies=settings.lies,
        resend_ticks=max(1, settings.resend_ns // config.tick_ns),
        window=settings.window,
        instances_max=settings.instances_max,
        value_bytes_max=config.value_bytes_max + BALLOT_OVERHEAD_BYTES,
        outcome_bytes_max=min(
            config.value_bytes_max + OUTCOME_OVERHEAD_BYTES, config.frame_bytes_max - 2_000
        ),
        piece_bytes=min(PIECE_BYTES_MAX, frame_bytes // 2),
        budgeted=config.bytes_per_second > 0 or len(config.robots) >= Scale.MEDIUM,
        lost=lost,
        roots=tuple(sorted({name.partition('/')[0] for name in names})),
    )


@dataclass(slots=True)
class _Differing:
    """
    Backoff state for a peer whose subject state differs from ours.

    :ivar signs: number of differing heartbeats since the last resynchronization.
    :ivar patience: number of differing heartbeats that triggers the next resynchronization.
    """

    signs: int = 0
    patience: int = 2


class AgreedFeature(AgreedLevel):
    """
    Runtime feature that runs level AGREED on one robot.

    :ivar used: whether any subject is decided at this level.
    """

    subjects: AgreedSubjects
    needs_disk = False

    def __init__(self, core: Core) -> None:
        config = core.config
        kept: list[Kept] = []
        proofs: list[Accusation] = []
        ages: list[AgesKept] = []
        for record in MANIFEST.own_records(core.boot.records):
            if record.data is not None:
                stored = RECORDS.decode(record.data)
                if isinstance(stored, KEPT_TYPES):
                    kept.append(stored)
                elif isinstance(stored, Accusation):
                    proofs.append(stored)
                elif isinstance(stored, AgesKept):
                    ages.append(stored)
        self._tick_ns = config.tick_ns
        self._raft = core.raft
        self._sender = core.sender
        self._members = core.members
        self._touched = core.touched
        self._storage = core.storage
        self._requests = core.requests
        self._request_ids = core.request_ids
        coin = (
            ThresholdCoin(keys)
            if (keys := core.credentials.keys) and keys.coin_holders(config.robots)
            else None
        )
        self.agreement = Agreement(
            agreement_config(config, core.boot.records_lost),
            coin,
            core.random,
            kept,
            self._is_agreed_subject,
        )
        session = f'{config.robot}:{core.boot.incarnation}'
        self._retention = Retention(core, self.agreement, ages)
        self.subjects = AgreedSubjects(
            config, self.agreement, session, core.coordinator, self._retention
        )
        self.accusations = Accusations(
            config, core.boot.swarm, self.agreement, MESSAGES, core.credentials.verifier
        )
        for proof in proofs:
            self.accusations.restore(proof)
        self._lost = core.boot.records_lost and self.agreement.is_recovering
        self._differing: dict[str, _Differing] = {}
        self._records: list[Record] = []
        self._proofs_to_send: list[tuple[Accusation, tuple[str, ...]]] = []
        self._unwritten_effects: AgreementEffects | None = None
        self._ticks = 0
        # Republish the decisions from before the reboot, which current subscribers have not
        # received.
        self._restored = self.subjects.decided
        self._linger = Linger(self.agreement)
        self._pacer = Pacer(self.agreement, core.sender, core.random, config.tick_ns)
        # A swarm with no policy at this level sends no messages for it.
        wanted = any(policy.level is Level.AGREED for policy in config.policies)
        self.used = wanted and not config.guest
        self.dormant = not wanted and not proofs
        self.on_peer_reconnected()

    def _is_agreed_subject(self, subject: str) -> bool:
        return self.subjects.is_agreed_subject(subject)

    @property
    def tolerated_liars(self) -> int:
        """Return how many lying robots this level must withstand; 0 if it is not used."""
        config = self.agreement.config
        return config.faults_max if self.used and config.lies else 0

    @property
    def paused_by_full_disk(self) -> bool:
        """Return whether this level is paused because the disk is full."""
        return self._unwritten_effects is not None

    @property
    def idle(self) -> bool:
        """Return whether no timer is pending, apart from those of `keep`."""
        if self.paused_by_full_disk or self._pacer.due_ns is not None:
            return False
        return self.agreement.is_idle and not self.subjects.open

    @property
    def state_hash(self) -> int:
        """Return a hash of the state on which the robots converge at this level."""
        return self.agreement.state_hash ^ self.accusations.state_hash

    def dropped(self) -> dict[str, int]:
        """Return the number of dropped messages by reason."""
        return {f'AGREEMENT_{name}': count for name, count in self.agreement.dropped.items()}

    def status(self) -> dict[str, Any]:
        """Return the status fields of the agreement."""
        return {
            'agreed_quorum_size': self.agreement.config.thresholds.responsive,
            'agreed_open': self.agreement.running_count,
            'accused': self.accusations.accused,
        }

    def findings(self, now_ns: int) -> Iterable[Finding]:
        """Report that the stored subjects approach their limit, or that epochs wait."""
        return (*limit_findings(self.agreement), *self._pacer.findings(now_ns))

    def on_peer_reconnected(self) -> None:
        """Resynchronize after this robot or a peer was disconnected."""
        if self.used:
            self.agreement.on_reconnected()

    def retransmit_stalled(self) -> None:
        """Retransmit the stalled agreements."""
        # A paced epoch looks stalled between any two rounds.
        if self.used and not self.paused_by_full_disk and not self._pacer.is_slower_than_ticks:
            self.agreement.retransmit_stalled()

    @property
    def due_ns(self) -> int | None:
        """Return when the pending batch must be sent; None if it is empty or blocked."""
        if self.paused_by_full_disk or self._waits_for_budget:
            return None
        return self._pacer.due_ns if self._pacer.is_on else self._linger.due_ns

    @property
    def _waits_for_budget(self) -> bool:
        """
        Return whether messages of this level are waiting for the byte budget.

        New messages are held back meanwhile, so that they can be merged with later ones.
        """
        return self._sender.has_backlog(TrafficClass.AGREEMENT)

    def compare_state_hash(self, peer: str, peer_hash: int) -> None:
        """
        Compare the state hash in a peer's heartbeat with ours.

        Messages are not retransmitted forever, so without this check a robot could miss an epoch or
        an equivocation proof without noticing. Resynchronization backs off while the difference
        persists: a busy swarm always differs, and a faulty robot may.
        """
        if not self.used:
            return
        if peer_hash == self.state_hash:
            self._differing.pop(peer, None)
            return
        differing = self._differing.setdefault(peer, _Differing())
        differing.signs += 1
        if differing.signs >= differing.patience and self._pacer.admit_resync():
            differing.signs = 0
            differing.patience = min(2 * differing.patience, PATIENCE_MAX)
            self.agreement.on_reconnected()
            self._proofs_to_send += [(proof, (peer,)) for proof in self.accusations.proofs]

    def receive(
        self,
        receipt: Receipt[object],
        message: Message | Accusation | InstancesUsed,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Process a message of this level."""
        sender = receipt.sender
        frame = receipt.frame
        if self._unwritten_effects is not None or not self.used:
            return
        if isinstance(message, Accusation):
            self._note_proof(self.accusations.on_peer_accusation(sender, message, outputs))
        elif isinstance(message, InstancesUsed):
            if self.agreement.count_unmuted((sender,)):
                self._retention.receive(message, now_ns)
        elif _evades_proof(message, frame):
            self.agreement.dropped['WRONG_CLASS'] += 1
        else:
            if isinstance(message, Piece):
                self._pacer.on_piece(sender, message, now_ns)
            self.agreement.receive(sender, message, frame)

    def _note_proof(self, proven: tuple[Record, Accusation] | None) -> None:
        if proven is not None:
            record, proof = proven
            self._records.append(record)
            self._proofs_to_send.append((proof, ()))

    def pass_time(self, ticks: int, ticks_max: int) -> None:
        """
        Advance the timers by `ticks`.

        Retransmission timers run slower while messages wait for the byte budget, since no peer can
        have answered yet.
        """
        before = self._ticks
        self._ticks += ticks
        if self._waits_for_budget:
            ticks = self._ticks // WAITING_TICKS - before // WAITING_TICKS
        elif self._pacer.is_on:
            ticks = self._pacer.protocol_ticks(ticks)
        if self._unwritten_effects is None and self.used:
            for _ in range(min(ticks, TICKS_MAX)):
                self.agreement.tick()
        self.accusations.exclude(self._raft, self._request_ids, self._ticks)

    def ticks_until_due(self, now_ns: int) -> int:
        """Return 1 if a timer is pending, otherwise the ticks until `keep` needs a check."""
        due_ns = self._retention.due_ns if self.used else None
        return ticks_until(due_ns, now_ns, self._tick_ns) if self.idle else 1

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Evaluate the subjects of this level and execute the resulting effects."""
        if not self.used:
            return
        self._pacer.adapt(now_ns)
        self._advance_subjects(ticked, now_ns, outputs)
        if self._pacer.is_on and not self.paused_by_full_disk:
            self._pacer.send_due(now_ns)

    def _advance_subjects(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        if ticked and not self.paused_by_full_disk:
            before = len(outputs)
            self.subjects.retry_deferred(now_ns, outputs)
            self._answer_waiting_requests(outputs, before)
            for kept in self._retention.inspect_due_shards(now_ns):
                self._records.append(Record(kept.key, RECORDS.encode(kept) if kept.ages else None))
        self._execute_effects(now_ns, outputs)
        # Vote after the effects, so that the timers reflect every settled epoch.
        while not self.paused_by_full_disk and self._retention.vote_in_censuses(now_ns):
            self._execute_effects(now_ns, outputs)
        if self.paused_by_full_disk:
            return
        subjects = self.subjects
        news = subjects.take_changed()
        looked_at: Collection[str] = subjects.open if ticked else news
        waited_for = [
            name for name in self._requests.awaited_subjects() if subjects.is_agreed_subject(name)
        ]
        if not looked_at and not waited_for:
            return
        alive = self._members.configured_alive(now_ns)
        while looked_at:
            room = self._sender.available_bytes(TrafficClass.AGREEMENT)
            before = len(outputs)
            admit = (
                self._pacer.admit_epoch if self._pacer.limits_epochs(len(subjects.open)) else None
            )
            subjects.submit_ballots(looked_at, now_ns, alive, outputs, room, admit)
            self._answer_waiting_requests(outputs, before)
            self._execute_effects(now_ns, outputs)
            # A finished epoch may allow the next one to start.
            looked_at = subjects.take_changed()
        has_quorum = subjects.has_quorum(alive)
        for subject in waited_for:
            if ticked or subject in self._touched:
                view = subjects.evidence_overview(subject, now_ns)
                self._requests.report_progress(subject, view, has_quorum, outputs)

    def expire(self, now_ns: int, outputs: list[Output]) -> None:
        """Expire the requests whose deadline has passed."""
        self.subjects.expire_requests(now_ns, self._members.configured_alive(now_ns), outputs)

    def _execute_effects(self, now_ns: int, outputs: list[Output]) -> None:
        """Execute the agreement's effects in the required order."""
        if self._restored:
            before = len(outputs)
            # Evidence of the first step may already have renewed a decision that can expire.
            outputs += map(DecisionRepeated, self.subjects.answers(self._restored, now_ns))
            self._restored = []
            self._answer_waiting_requests(outputs, before)
        while True:
            effects = self._unwritten_effects or self._take_effects(now_ns)
            if effects is None and not self._records and not self._proofs_to_send:
                return
            effects = effects or AgreementEffects()
            if not self._write(effects, outputs):
                return
            self._send(effects.send)
            for accusation, to in self._proofs_to_send:
                self._sender.offer(accusation, to)
            self._proofs_to_send.clear()
            before = len(outputs)
            for subject in effects.forgotten:
                self.subjects.on_forgotten(subject, now_ns, outputs)
            for opened in effects.opened:
                self.subjects.on_instance_opened(opened.subject, opened.epoch, now_ns)
            for news in effects.caught_up:
                self.subjects.on_caught_up(news, now_ns, outputs)
            for decided in effects.decided:
                self.subjects.on_decided(decided, now_ns, outputs)
            self._answer_waiting_requests(outputs, before)
            for contradiction in effects.contradictions:
                proof = self.accusations.proof_of(contradiction)
                if proof is not None:
                    self._note_proof(self.accusations.accuse(proof, outputs))

    def _take_effects(self, now_ns: int) -> AgreementEffects | None:
        if self._pacer.is_on:
            return self._pacer.take_effects(now_ns)
        return self._linger.take_effects(now_ns, self._waits_for_budget)

    def _send(self, sends: Iterable[AgreementSend]) -> None:
        if self._sender.budgeted:
            # A peer joins an epoch as soon as it learns of it, so send our input first.
            sends = sorted(sends, key=lambda send: not isinstance(send.message, Piece))
        if self._pacer.is_on:
            self._pacer.queue(sends)
            return
        for send in sends:
            self._sender.offer(send.message, send.to)

    def _write(self, effects: AgreementEffects, outputs: list[Output]) -> bool:
        """Persist the pending records and return whether that succeeded."""
        records = [
            Record(key, None if kept is None else RECORDS.encode(kept))
            for key, kept in effects.keep
        ]
        records += self._records
        if self._lost and not self.agreement.is_recovering:
            # Recovery from the lost records is complete.
            records.append(Record(RECORDS_LOST_KEY, None))
        if records:
            try:
                self._storage.write_records(records)
            except StorageFull as error:
                if self._unwritten_effects is None:
                    outputs.append(Notice(f'the level agreed has stopped: {error}', warning=True))
                self._unwritten_effects = effects
                return False
        if self._unwritten_effects is not None:
            outputs.append(Notice('disk space is available again; the level agreed resumes'))
            self._unwritten_effects = None
        self._lost = self._lost and self.agreement.is_recovering
        self._records = []
        return True

    def _answer_waiting_requests(self, outputs: list[Output], before: int) -> None:
        """Respond to the requests that wait for the decisions just made."""
        for output in outputs[before:]:
            if isinstance(output, DecisionMade):
                self._requests.on_decided(output.decision, outputs)


def _evades_proof(message: Message, frame: Frame | None) -> bool:
    """Return whether a message arrived in a frame too large to be used in a proof."""
    return (
        isinstance(message, (Piece, Statement))
        and frame is not None
        and frame.header.traffic_class != TrafficClass.AGREEMENT
    )
