"""
Opens the instances that this robot did not start: those of peers, and those from before a reboot.

`Agreement` calls it for a message about an unknown instance. If the epoch is too old or too new to
be opened, the sender or this robot lags behind, and must catch up.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator
from dataclasses import dataclass

from swarm_consensus.features.agreed.protocol.catch_up import CatchUp
from swarm_consensus.features.agreed.protocol.census import census_of, is_census, life_of
from swarm_consensus.features.agreed.protocol.config import AgreementConfig
from swarm_consensus.features.agreed.protocol.effects import (
    InputKept,
    InstanceOpened,
    Kept,
    SubjectKept,
    input_key,
)
from swarm_consensus.features.agreed.protocol.instance import Instance
from swarm_consensus.features.agreed.protocol.messages import OutcomeWanted, Piece, Statement
from swarm_consensus.features.agreed.protocol.pending import PendingEffects
from swarm_consensus.features.agreed.protocol.responder import CatchUpResponder
from swarm_consensus.features.agreed.protocol.running import RunningInstances
from swarm_consensus.features.agreed.protocol.settled import SettledInstances
from swarm_consensus.features.agreed.protocol.subject import SubjectEpochs, SubjectTable


@dataclass(frozen=True, slots=True, kw_only=True)
class InstanceOpener:
    """The rules for opening instances; the fields are the parts of one `Agreement`."""

    config: AgreementConfig
    me: int
    censuses: Collection[str]
    subjects: SubjectTable
    running: RunningInstances
    settled: SettledInstances
    catch_up: CatchUp
    responder: CatchUpResponder
    pending: PendingEffects
    dropped: Counter[str]

    def join_instance(
        self, peer: int, message: Statement | Piece, now: int
    ) -> SubjectEpochs | None:
        """Open the instance that a message refers to; return None if it cannot be opened now."""
        name = message.subject
        epoch = message.epoch
        record = self.subjects.get(name)
        settled = self.subjects.settled_epoch(name)
        if life_of(epoch) != life_of(settled):
            self._on_census_mismatch(peer, name, epoch, now)
        if epoch <= settled:
            if record is None or not isinstance(message, Statement) or not message.again:
                return None
            if epoch in record.missed and not message.settled:
                return self._join_missed_instance(record, epoch, peer, now)
            self.responder.on_removed_instance(peer, record, message, now)
            return None
        if epoch > settled + self.config.concurrent_epochs_max(name):
            # The sender's open epoch implies that it has settled earlier ones.
            self.catch_up.on_peer_ahead(
                peer, name, epoch - self.config.concurrent_epochs_max(name), now
            )
            return None
        if not self.catch_up.must_stay_silent(name, epoch) and not self.running.awaits_census(name):
            full = self.running.is_full(name, epoch - settled)
            if is_census(name) or (not full and not self.running.has_used_open_quota(peer)):
                record = self.subjects.open(name)
                self._open_up_to(record, epoch, peer, now)
                return record
            self.dropped['INSTANCES_FULL' if self.subjects.has_room(name) else 'SUBJECTS_FULL'] += 1
        if isinstance(message, Statement) and message.settled:
            self.catch_up.on_peer_ahead(peer, name, epoch, now)
        return None

    def _on_census_mismatch(self, peer: int, subject: str, epoch: int, now: int) -> None:
        """Handle an epoch of another life: its sender or this robot has missed a census."""
        census = census_of(subject)
        if census not in self.censuses:
            return
        if life_of(epoch) > self.subjects.settled_epoch(census):
            self.catch_up.on_peer_ahead(peer, census, life_of(epoch), now)
        else:
            self.responder.on_outcome_wanted(peer, OutcomeWanted(census, life_of(epoch)), now)

    def _join_missed_instance(
        self, record: SubjectEpochs, epoch: int, opener: int, now: int
    ) -> SubjectEpochs:
        """
        Join an instance whose outcome this robot learned without taking part.

        A robot that has not finished it needs votes from n - f robots, or the outcome from f + 1.
        The f + 1 that sent us the outcome may not send it to others, since all but one may be
        faulty. Our own input is not needed, because an honest robot has already finished.
        """
        record.missed = tuple(other_epoch for other_epoch in record.missed if other_epoch != epoch)
        self.pending.queue_write(record.to_record())
        instance = self.running.create_instance(record, epoch, opener, now)
        self.settled.add(record, instance)
        return record

    def _open_up_to(self, record: SubjectEpochs, epoch: int, opener: int, now: int) -> None:
        """
        Open an instance that peers have started, and all earlier unsettled ones.

        Without the earlier ones it could finish but never be settled. An honest robot has started
        them too.
        """
        for other_epoch in range(record.settled + 1, epoch + 1):
            if other_epoch not in record.live and not self.catch_up.must_stay_silent(
                record.name, other_epoch
            ):
                self.running.open(record, other_epoch, opener, now)
                if not is_census(record.name):
                    self.pending.opened.append(InstanceOpened(record.name, other_epoch))

    def restore(self, restored: Collection[Kept], now: int) -> dict[tuple[str, int], Instance]:
        """Rebuild the stored subjects and instances; return the latter by subject and epoch."""
        instances = {}
        statements: list[Statement] = []
        inputs: dict[tuple[str, int], dict[int, bytes]] = {}
        for kept in self._without_forgotten(restored):
            if isinstance(kept, SubjectKept):
                subject = self.subjects.open(kept.subject)
                self.subjects.settle(subject, kept.epoch, kept.outcome, kept.recent)
                subject.missed = kept.missed
            elif isinstance(kept, InputKept):
                values = inputs.setdefault((kept.subject, kept.epoch), {})
                values[kept.proposer] = kept.value
            else:
                statements.append(kept.statement)
        for statement in sorted(statements, key=lambda stored: (stored.subject, stored.epoch)):
            where = statement.subject, statement.epoch
            subject = self.subjects.open(statement.subject)
            held = inputs.pop(where, {})
            instance = self.running.create_instance(
                record=subject,
                epoch=statement.epoch,
                opener=self.me,
                now=now,
                said=statement,
                held=held,
            )
            instance.mark_inputs_stored(held)
            if statement.epoch <= subject.settled:
                self.settled.add(subject, instance)
            else:
                self.running.add(instance)
                if not instance.subset.proposed and not is_census(subject.name):
                    self.pending.opened.append(InstanceOpened(*where))
            instances[where] = instance
        for subject in self.subjects:
            self._open_up_to(subject, subject.newest_epoch, self.me, now)
        for subject_name, epoch in inputs:
            # The echo that promised to hold these inputs was never sent.
            for proposer in inputs[subject_name, epoch]:
                self.pending.queue_deletion(input_key(subject_name, epoch, proposer))
        return instances

    def _without_forgotten(self, restored: Collection[Kept]) -> Iterator[Kept]:
        """Apply the stored censuses. A merged backup may hold subjects that they have removed."""
        for kept in restored:
            if isinstance(kept, SubjectKept) and is_census(kept.subject):
                self.subjects.apply_census(kept.subject, kept.outcome)
        for kept in restored:
            if isinstance(kept, SubjectKept) and kept.epoch <= self.subjects.base_epoch(
                kept.subject
            ):
                self.pending.queue_deletion(kept.key)
            else:
                yield kept
