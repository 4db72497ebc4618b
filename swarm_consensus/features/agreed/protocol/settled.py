"""
Locally settled instances that peers may still need.

An instance and its rows are removed once n - f robots are known to have settled it, since a lagging
robot then gets f + 1 equal outcomes (catch_up.py). They are also removed once the subject has
advanced by a whole window, which implies the same. Until then this robot keeps participating and
retransmits its statements a few times.
"""

from __future__ import annotations

from collections import OrderedDict

from swarm_consensus.features.agreed.protocol.config import AgreementConfig
from swarm_consensus.features.agreed.protocol.effects import input_key, said_key
from swarm_consensus.features.agreed.protocol.instance import Instance
from swarm_consensus.features.agreed.protocol.pending import PendingEffects
from swarm_consensus.features.agreed.protocol.subject import SubjectEpochs, SubjectTable

# Maximum number of retransmissions of a settled instance for robots that have not confirmed it.
SETTLED_REPETITIONS_MAX = 8


class SettledInstances:
    """
    One robot's settled instances; beyond `kept_max`, the oldest is evicted.

    :param me: index of this robot.
    :param subjects: local state of each subject.
    """

    def __init__(
        self, config: AgreementConfig, me: int, subjects: SubjectTable, pending: PendingEffects
    ) -> None:
        self._config = config
        self._me = me
        self._subjects = subjects
        self._pending = pending
        # Oldest first.
        self._instances: OrderedDict[tuple[str, int], Instance] = OrderedDict()

    def __contains__(self, where: tuple[str, int]) -> bool:
        return where in self._instances

    def __len__(self) -> int:
        return len(self._instances)

    @property
    def is_idle(self) -> bool:
        """Whether no retransmissions remain."""
        return all(
            instance.repetitions >= SETTLED_REPETITIONS_MAX for instance in self._instances.values()
        )

    def add(self, record: SubjectEpochs, instance: Instance) -> None:
        """Add an instance whose epoch is settled."""
        self._instances[record.name, instance.epoch] = instance
        instance.settled_peers |= 1 << self._me
        instance.repetitions = 0
        outcome = record.outcome_digest(instance.epoch)
        if outcome is not None:
            instance.subset.statements.settle(outcome)
        while len(self._instances) > self._config.kept_max:
            name, epoch = next(iter(self._instances))
            self._forget(self._subjects[name], epoch)

    def remove_if_unneeded(self, record: SubjectEpochs, instance: Instance) -> None:
        """Remove an instance if it is settled and no longer needed."""
        if instance.epoch > record.settled:
            return
        if instance.epoch <= record.settled - self._config.window:
            self._forget(record, instance.epoch)
        elif instance.subset.statements.has_unsent_completion:
            # Keep the instance until the next tick announces its completion.
            return
        elif instance.settled_peers.bit_count() >= self._config.thresholds.responsive:
            self._forget(record, instance.epoch)

    def discard(self, record: SubjectEpochs) -> None:
        """Remove all instances of a forgotten subject, and their rows."""
        for epoch in tuple(record.live):
            self._forget(record, epoch)

    def _forget(self, record: SubjectEpochs, epoch: int) -> None:
        instance = record.live.pop(epoch, None)
        self._instances.pop((record.name, epoch), None)
        if instance is not None:
            self._pending.queue_deletion(said_key(record.name, epoch))
            for proposer in instance.stored_inputs:
                self._pending.queue_deletion(input_key(record.name, epoch, proposer))

    def tick(self, now: int) -> None:
        """Send new statements and retransmit old ones."""
        for where, instance in tuple(self._instances.items()):
            instance.flush(self._pending, now, end=True)
            self.remove_if_unneeded(self._subjects[instance.subject], instance)
            if where not in self._instances:
                continue
            if instance.repetitions < SETTLED_REPETITIONS_MAX and instance.poll_retransmission(now):
                self._pending.queue_message((), instance.subset.statements.full_statement(True))
