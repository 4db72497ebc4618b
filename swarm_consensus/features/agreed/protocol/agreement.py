"""
The level AGREED on one robot: all robots agree on a set of inputs, without a leader.

Each subject advances through *epochs*; a few run concurrently, and they are settled in order. An
*instance* is the protocol run of one epoch. The callers, in ../runtime/, take it through four
steps:

1. `propose` gives it this robot's input, a ballot with its belief (runtime/voting.py).
2. `receive` passes it the peers' messages. It broadcasts each input reliably, and votes on whether
   to include it (subset.py). Of n robots, f of them faulty, at least n - f are included.
3. `take_effects` returns what to store and to send (effects.py), and finally `Decided`: the vector
   of included inputs, which is the same on every honest robot.
4. The caller computes the outcome from the vector (rules.py), calls `settle`, and publishes the
   decision (runtime/subjects.py).

The transport may lose, duplicate and reorder messages. A robot that makes no progress resends its
statements and asks its peers to do the same, with exponential backoff. Settled instances are
retained for peers for a while (settled.py), missed epochs are caught up (catch_up.py), and lagging
peers are informed (responder.py). A census forgets the subjects that no robot needs (census.py).
All retained state is bounded.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable
from random import Random

from swarm_consensus.features.agreed.protocol.broadcast import digest
from swarm_consensus.features.agreed.protocol.catch_up import CatchUp
from swarm_consensus.features.agreed.protocol.census import (
    census_ballot,
    census_names,
    is_census,
    subject_key,
)
from swarm_consensus.features.agreed.protocol.coin import CommonCoin
from swarm_consensus.features.agreed.protocol.config import AgreementConfig
from swarm_consensus.features.agreed.protocol.effects import (
    AgreementEffects,
    CaughtUp,
    Decided,
    Kept,
)
from swarm_consensus.features.agreed.protocol.errors import AgreementInvariantError
from swarm_consensus.features.agreed.protocol.instance import Instance
from swarm_consensus.features.agreed.protocol.messages import (
    EpochsPage,
    EpochsWanted,
    Message,
    OutcomeNotification,
    OutcomeWanted,
    Piece,
    PiecesWanted,
    Statement,
)
from swarm_consensus.features.agreed.protocol.opener import InstanceOpener
from swarm_consensus.features.agreed.protocol.pending import PendingEffects
from swarm_consensus.features.agreed.protocol.responder import CatchUpResponder
from swarm_consensus.features.agreed.protocol.running import RunningInstances
from swarm_consensus.features.agreed.protocol.settled import SettledInstances
from swarm_consensus.features.agreed.protocol.statements import OwnStatements
from swarm_consensus.features.agreed.protocol.subject import SubjectEpochs, SubjectTable
from swarm_consensus.features.agreed.protocol.subset import SubsetRules


class Agreement:
    """
    One robot's agreement state machine.

    :param coin: common coin; None uses local coins.
    :param random: this robot's random number generator.
    :param restored: state persisted before the last reboot, in any order.
    :param serves: returns whether a subject uses this level; messages about other subjects are
        dropped.
    :ivar dropped: number of dropped messages, by reason.
    """

    def __init__(
        self,
        config: AgreementConfig,
        coin: CommonCoin | None,
        random: Random,
        restored: Iterable[Kept] = (),
        serves: Callable[[str], bool] = lambda subject: True,
    ) -> None:
        self.config = config
        self.robots = tuple(sorted(config.robots))
        self._me = self.robots.index(config.robot)
        self._indexes = {robot: peer for peer, robot in enumerate(self.robots)}
        self._mask_bytes = (len(self.robots) + 7) // 8
        self._serves = serves
        self._censuses = census_names(config.roots)
        self._now = 0
        self._subjects = SubjectTable(config.subjects_max)
        rules = SubsetRules(self.robots, self._me, config.thresholds, config.pieces, coin)
        self._running = RunningInstances(config, rules, self._subjects, random)
        self._pending = PendingEffects()
        # Subjects that have advanced; their next epoch may already be decided.
        self._advanced: dict[str, SubjectEpochs] = {}
        self._muted: set[int] = set()
        self.dropped: Counter[str] = Counter()
        self._settled = SettledInstances(config, self._me, self._subjects, self._pending)
        post = self._pending.queue_message
        self._catch_up = CatchUp(config, self.robots, self._me, self._subjects, post)
        self._responder = CatchUpResponder(self.robots, self._subjects, config.resend_ticks, post)
        self._opener = InstanceOpener(
            config=config,
            me=self._me,
            censuses=self._censuses,
            subjects=self._subjects,
            running=self._running,
            settled=self._settled,
            catch_up=self._catch_up,
            responder=self._responder,
            pending=self._pending,
            dropped=self.dropped,
        )
        # Instances that may have new statements or a result, by subject and epoch.
        self._touched = self._opener.restore(tuple(restored), self._now)

    # -- the steps of an epoch ---------------------------------------------------------------------

    def next_free_epoch(self, subject: str) -> int | None:
        """Return the next epoch that accepts this robot's input, or None if none does now."""
        record = self._subjects.get(subject)
        settled = self._subjects.settled_epoch(subject)
        for epoch in range(settled + 1, settled + 1 + self.config.concurrent_epochs_max(subject)):
            instance = None if record is None else record.live.get(epoch)
            if self._catch_up.must_stay_silent(subject, epoch):
                continue
            if instance is None:
                if self._running.awaits_census(subject):
                    return None
                return None if self._running.is_full(subject) else epoch
            if instance.awaits_own_input:
                return epoch
        return None

    def propose(self, subject: str, epoch: int, value: bytes) -> None:
        """
        Propose this robot's input in an epoch named by `next_free_epoch` or `InstanceOpened`.

        :raises AgreementInvariantError: the epoch is not open, already has this robot's input, or
            the value is too long.
        """
        instance = self._running.get((subject, epoch))
        if instance is None and epoch != self.next_free_epoch(subject):
            raise AgreementInvariantError(f'{subject}/{epoch} is not open to inputs of this robot')
        if len(value) > self.config.value_bytes_max:
            raise AgreementInvariantError(f'an input of {len(value)} bytes is too large')
        if instance is None:
            instance = self._running.open(self._subjects.open(subject), epoch, self._me, self._now)
        pieces = instance.subset.propose(value)
        # An input is binding, so persist it with its statement before sending it.
        instance.flush(self._pending, self._now)
        for piece in pieces:
            self._pending.queue_message((), piece)
        instance.on_progress(self._now)
        self._touched[subject, epoch] = instance

    def receive(self, sender: str, message: Message, witness: object = None) -> None:
        """
        Process a message.

        :param sender: sending robot, authenticated by the transport.
        :param witness: transferable proof that the sender sent the message; None if there is no
            proof.
        """
        peer = self._indexes.get(sender)
        if peer is None or peer == self._me or peer in self._muted:
            self.dropped['MUTED' if peer in self._muted else 'STRANGER'] += 1
        elif isinstance(message, EpochsPage):
            self._catch_up.on_epochs_page(peer, message, self._now)
        elif isinstance(message, EpochsWanted):
            self._responder.on_epochs_wanted(peer, message)
        elif not self._serves(message.subject) and message.subject not in self._censuses:
            self.dropped['NOT_AGREED'] += 1
        elif isinstance(message, (Statement, Piece)):
            self._on_instance_message(peer, message, witness)
        elif isinstance(message, PiecesWanted):
            self._responder.on_pieces_wanted(peer, message, self._now)
        elif isinstance(message, OutcomeWanted):
            self._responder.on_outcome_wanted(peer, message, self._now)
        else:
            self._on_outcome(peer, message)

    def _on_instance_message(self, peer: int, message: Statement | Piece, witness: object) -> None:
        if isinstance(message, Statement) and any(
            len(mask) > self._mask_bytes for _, _, _, mask in message.votes
        ):
            # Honest robots send minimal masks; an oversized one would only waste time.
            self.dropped['NO_SUCH_ROBOT'] += 1
            return
        epoch = message.epoch
        record = self._subjects.get(message.subject)
        if record is None or epoch not in record.live:
            record = self._opener.join_instance(peer, message, self._now)
            if record is None:
                return
        instance = record.live[epoch]
        if isinstance(message, Piece):
            consistent = instance.subset.receive_piece(peer, message)
        else:
            consistent = instance.subset.receive(peer, message)
            if message.settled:
                consistent &= instance.record_peer_outcome(peer, message.settled)
        if not consistent:
            self.dropped['CONTRADICTION'] += 1
            proof = instance.prove_contradiction(peer, message, witness)
            if proof is not None:
                self._pending.contradictions.append(proof)
        else:
            instance.store_signed_message(peer, message, witness)
        self._touched[message.subject, epoch] = instance
        if isinstance(message, Statement) and message.again:
            self._responder.resend_statements(
                peer, record, instance, message=message, pending=self._pending, now=self._now
            )
        self._settled.remove_if_unneeded(record, instance)

    def take_effects(
        self, hold: bool = False, hold_complete: bool = False
    ) -> AgreementEffects | None:
        """
        Return the pending effects, or None if there are none.

        :param hold: hold back new statements for batching, except in instances where they are
            complete. Finished instances are always returned.
        :param hold_complete: hold back complete statements too.
        """
        touched = self._touched
        self._touched = {}
        for name, epoch in touched:
            if (name, epoch) in self._running:
                self._emit_decided(self._subjects[name])
        for where, instance in touched.items():
            statements = instance.subset.statements
            if statements.has_nothing_new or not (where in self._running or where in self._settled):
                continue
            if hold and (hold_complete or not statements.is_batch_complete):
                self._touched[where] = instance
            else:
                instance.flush(self._pending, self._now)
        # Do this last, since the subjects may have caught up further in the meantime.
        advanced = self._advanced
        self._advanced = {}
        for record in advanced.values():
            self._emit_decided(record)
        return self._pending.take()

    def _emit_decided(self, record: SubjectEpochs) -> None:
        """Emit the next decided vector, once, when all earlier epochs are settled."""
        instance = record.live.get(record.settled + 1)
        if (
            instance is not None
            and instance.subset.vector is not None
            and not instance.is_delivered
        ):
            instance.is_delivered = True
            decided = Decided(record.name, record.settled + 1, instance.subset.vector)
            if is_census(record.name):
                before = self._subjects.census(record.name)
                after = before.next_outcome(
                    decided.epoch, decided.vector, self.config.outcome_bytes_max
                )
                self.settle(record.name, decided.epoch, after.encode())
            else:
                self._pending.decided.append(decided)

    def settle(self, subject: str, epoch: int, outcome: bytes) -> None:
        """
        Answer `Decided` with the outcome, which is the same at every honest robot.

        :raises AgreementInvariantError: the epoch is not the next one, or the outcome is too long.
        """
        record = self._subjects.get(subject)
        instance = self._running.get((subject, epoch))
        if (
            record is None
            or epoch != record.settled + 1
            or instance is None
            or not instance.is_delivered
        ):
            raise AgreementInvariantError(f'{subject}/{epoch} is not the one that was decided')
        if len(outcome) > self.config.outcome_bytes_max:
            raise AgreementInvariantError(f'an outcome of {len(outcome)} bytes is too large')
        self._record_outcome(record, epoch, outcome, ((epoch, digest(outcome)),))
        self._advanced[record.name] = record

    def _record_outcome(
        self,
        record: SubjectEpochs,
        epoch: int,
        outcome: bytes,
        recent: tuple[tuple[int, bytes], ...],
    ) -> None:
        before = record.settled
        expired = epoch - self.config.window
        missed = [
            earlier
            for earlier in range(max(before, expired) + 1, epoch + 1)
            if earlier not in record.live
            and not self._catch_up.must_stay_silent(record.name, earlier)
        ]
        self._subjects.settle(record, epoch, outcome, recent)
        record.missed = tuple(earlier for earlier in (*record.missed, *missed) if earlier > expired)
        self._pending.queue_write(record.to_record())
        for old, instance in tuple(record.live.items()):
            if old > epoch:
                continue
            if old > before:
                self._running.remove(record.name, old)
                self._settled.add(record, instance)
            self._settled.remove_if_unneeded(record, instance)
        if is_census(record.name):
            for removed in self._subjects.apply_census(record.name, outcome):
                self._forget(removed)

    # -- retransmission and catching up ------------------------------------------------------------

    def tick(self) -> None:
        """Advance time by one tick."""
        self._now += 1
        self._pending.tick()
        self._responder.tick()
        self._settled.tick(self._now)
        for (name, epoch), instance in self._running.items():
            if self._now % self.config.resend_ticks == 0:
                instance.request_missing_values(self._pending, self._muted)
            if instance.poll_retransmission(self._now):
                self._retransmit(name, epoch, instance)
        self._catch_up.tick(self._now)

    def retransmit_stalled(self) -> None:
        """Retransmit the stalled instances now, because a robot has missed their messages."""
        for (name, epoch), instance in self._running.items():
            if instance.is_stalled(self._now):
                self._retransmit(name, epoch, instance)

    def _retransmit(self, name: str, epoch: int, instance: Instance) -> None:
        instance.flush(self._pending, self._now)
        self._pending.queue_message((), instance.subset.statements.full_statement(True))
        for piece in instance.next_own_piece():
            self._pending.queue_message((), piece)
        record = self._subjects[name]
        if epoch > record.settled + 1 and record.settled + 1 not in record.live:
            # This robot is silent in the next epoch and needs its outcome from the peers.
            self._catch_up.on_peer_ahead(self._me, name, record.settled + 1, self._now)

    def on_reconnected(self) -> None:
        """Start catching up after this robot or a peer was unreachable."""
        self._catch_up.request_settled_epochs(self._now)

    def _on_outcome(self, peer: int, report: OutcomeNotification) -> None:
        record = self._subjects.get(report.subject)
        newest, _ = report.recent[-1] if report.recent else (0, b'')
        for epoch, instance in () if record is None else tuple(record.live.items()):
            if record is not None and epoch <= newest:
                # The sender may have reached a newer epoch without finishing this one.
                instance.settled_peers |= 1 << peer
                self._settled.remove_if_unneeded(record, instance)
        caught_up = self._catch_up.on_outcome(peer, report, self._now)
        if caught_up is not None and not self._subjects.has_room(report.subject):
            self.dropped['SUBJECTS_FULL'] += 1
        elif caught_up is not None:
            record = self._subjects.open(report.subject)
            epoch = caught_up.epoch
            self._record_outcome(record, epoch, caught_up.outcome, caught_up.recent)
            if not is_census(record.name):
                self._pending.caught_up.append(CaughtUp(record.name, epoch, caught_up.outcome))
            self._advanced[record.name] = record

    # -- forgetting subjects -----------------------------------------------------------------------

    def vote_in_census(self, census: str, unused: Collection[str]) -> bool:
        """Vote to keep all but these subjects; return False if the census takes no ballot now."""
        epoch = self.next_free_epoch(census)
        if epoch is None:
            return False
        keys = {
            subject_key(record.name)
            for record in self._subjects.subjects_in_census(census)
            if record.name not in unused or record.newest_epoch > record.settled
        }
        self._running.listed[census] = keys
        self.propose(census, epoch, census_ballot(keys, self.config.value_bytes_max))
        return True

    @property
    def running_censuses(self) -> dict[str, bool]:
        """Return the running censuses, each with whether it has this robot's ballot."""
        return {name: census.subset.proposed for name, census in self._running.censuses.items()}

    def _forget(self, record: SubjectEpochs) -> None:
        """Delete a subject, in the same write as the census that removed it."""
        for epoch in record.live:
            self._running.remove(record.name, epoch)
        self._settled.discard(record)
        self._pending.queue_deletion(record.to_record().key)
        self._pending.report_forgotten(record.name)

    # -- proven liars ------------------------------------------------------------------------------

    def mute(self, robot: str) -> None:
        """
        Ignore a robot from now on; it counts as crashed, and the swarm size is unchanged.

        :raises AgreementInvariantError: the robot is this one or is not in the swarm.
        """
        if self._indexes.get(robot, self._me) == self._me:
            raise AgreementInvariantError(f"'{robot}' is not another robot of the swarm")
        self._muted.add(self._indexes[robot])

    def count_unmuted(self, robots: Collection[str]) -> int:
        """Return how many of the given robots are not muted."""
        return len(robots) - sum(self.robots[peer] in robots for peer in self._muted)

    # -- queries -----------------------------------------------------------------------------------

    @property
    def is_recovering(self) -> bool:
        """Whether this robot lost its state and must still stay silent in some epoch."""
        return self._catch_up.is_recovering

    @property
    def state_hash(self) -> int:
        """Return the hash of the settled epochs of all subjects."""
        return self._subjects.state_hash

    def has_room(self, subject: str) -> bool:
        """Return whether a subject is stored already, or fits within `subjects_max`."""
        return self._subjects.has_room(subject)

    @property
    def subject_count(self) -> int:
        """Return the number of stored subjects."""
        return self._subjects.count

    def inputs(self, subject: str) -> dict[str, bytes]:
        """Return the inputs delivered so far in the oldest open epoch of a subject."""
        record = self._subjects.get(subject)
        instance = None if record is None else record.live.get(record.settled + 1)
        if instance is None:
            return {}
        pairs = zip(self.robots, instance.subset.inputs, strict=True)
        return {robot: value for robot, value in pairs if value is not None}

    def settled_epoch(self, subject: str) -> int:
        """Return the newest settled or forgotten epoch, or 0."""
        return self._subjects.settled_epoch(subject)

    def latest_outcome(self, subject: str) -> tuple[int, bytes]:
        """Return the newest settled or forgotten epoch, or 0, and its outcome, or b''."""
        record = self._subjects.get(subject)
        return self._subjects.settled_epoch(subject), b'' if record is None else record.outcome

    @property
    def settled_subjects(self) -> tuple[str, ...]:
        """Return the sorted subjects that have a settled epoch."""
        names = (record.name for record in self._subjects if record.outcome_epoch)
        return tuple(sorted(name for name in names if not is_census(name)))

    @property
    def running_count(self) -> int:
        """Return the number of instances in progress."""
        return len(self._running)

    @property
    def advancing_count(self) -> int:
        """Return the number of instances in progress that do not wait for a retransmission."""
        return sum(not instance.is_repeated for instance in self._running.values())

    def awaits_own_input(self, subject: str, epoch: int) -> bool:
        """Return whether an opened instance is still waiting for this robot's input."""
        instance = self._running.get((subject, epoch))
        return instance is not None and instance.awaits_own_input

    @property
    def is_idle(self) -> bool:
        """Whether no timer-driven work is pending."""
        waits = self._running or not self._pending.is_idle
        return not waits and self._catch_up.is_idle and self._settled.is_idle

    @property
    def has_unsent_statements(self) -> bool:
        """Whether there are new statements that `take_effects` has not returned yet."""
        return bool(self._touched)

    @property
    def new_statements(self) -> list[OwnStatements]:
        """Return the statements of each instance that has something new to send."""
        touched = (instance.subset.statements for instance in self._touched.values())
        return [statements for statements in touched if not statements.has_nothing_new]

    def has_instance(self, subject: str, epoch: int) -> bool:
        """Return whether an instance is running, or is settled and kept for peers."""
        return (subject, epoch) in self._running or (subject, epoch) in self._settled
