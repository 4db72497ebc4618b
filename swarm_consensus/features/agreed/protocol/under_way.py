"""
Creation and limits of one robot's running instances.

Finished instances move to settled.py.
"""

from __future__ import annotations

from random import Random

from swarm_consensus.features.agreed.protocol.config import AgreementConfig
from swarm_consensus.features.agreed.protocol.instance import Instance
from swarm_consensus.features.agreed.protocol.messages import Statement
from swarm_consensus.features.agreed.protocol.subject import SubjectEpochs, SubjectTable
from swarm_consensus.features.agreed.protocol.subset import CommonSubset, SubsetRules

# Minimum quota of instances that one robot may open on its own.
OPENED_ALONE_MIN = 8


class UnderWay(dict[tuple[str, int], Instance]):
    """
    The running instances, by subject and epoch.

    :param subjects: local state of each subject.
    :param random: this robot's random number generator.
    """

    def __init__(
        self, config: AgreementConfig, rules: SubsetRules, subjects: SubjectTable, random: Random
    ) -> None:
        super().__init__()
        self._config = config
        self._rules = rules
        self._subjects = subjects
        self._random = random

    def is_full(self, subject: str, more: int = 1) -> bool:
        """Return whether more instances of a subject would exceed the limits."""
        if not self._subjects.room(subject):
            return True
        return len(self) + more > self._config.instances_max

    def alone(self, place: int) -> bool:
        """Return whether a robot has used its quota of instances that no peer has joined."""
        share = max(OPENED_ALONE_MIN, self._config.instances_max // len(self._config.robots))
        alone = sum(
            instance.opener == place and instance.subset.speakers <= 1 for instance in self.values()
        )
        return alone >= share

    def open(self, record: SubjectEpochs, epoch: int, opener: int, now: int) -> Instance:
        """Create an instance and register it as running."""
        instance = self.make(record, epoch, opener, now)
        self[record.name, epoch] = instance
        return instance

    def make(
        self,
        record: SubjectEpochs,
        epoch: int,
        opener: int,
        now: int,
        said: Statement | None = None,
        held: dict[int, bytes] | None = None,
    ) -> Instance:
        """
        Create an instance of a subject, possibly for a settled epoch.

        :param said: this robot's statements in the instance before a reboot.
        :param held: inputs held before the reboot, by proposer index.
        """
        random = Random(self._random.getrandbits(64))
        subset = CommonSubset(self._rules, record.name, epoch, random, said, held)
        instance = Instance(self._rules, subset, record.name, epoch, opener, self._config, now)
        record.live[epoch] = instance
        return instance
