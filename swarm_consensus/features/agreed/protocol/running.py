"""The running instances of one robot, and the limits on opening more."""

from __future__ import annotations

from random import Random

from swarm_consensus.features.agreed.protocol.census import census_of, is_census, subject_key
from swarm_consensus.features.agreed.protocol.config import AgreementConfig
from swarm_consensus.features.agreed.protocol.instance import Instance
from swarm_consensus.features.agreed.protocol.messages import Statement
from swarm_consensus.features.agreed.protocol.subject import SubjectEpochs, SubjectTable
from swarm_consensus.features.agreed.protocol.subset import CommonSubset, SubsetRules

# Minimum quota of instances that one robot may open on its own.
OPENED_ALONE_MIN = 8


class RunningInstances(dict[tuple[str, int], Instance]):
    """
    The running instances, by subject and epoch.

    Finished instances move to settled.py.

    :param subjects: local state of each subject.
    :param random: this robot's random number generator.
    :ivar censuses: the running instance of each census. They are exempt from the limits, because
        other instances wait for them.
    :ivar listed: the keys in this robot's ballot, for each running census; empty after a reboot.
    """

    def __init__(
        self, config: AgreementConfig, rules: SubsetRules, subjects: SubjectTable, random: Random
    ) -> None:
        super().__init__()
        self._config = config
        self._rules = rules
        self._subjects = subjects
        self._random = random
        self.censuses: dict[str, Instance] = {}
        self.listed: dict[str, set[int]] = {}

    def add(self, instance: Instance) -> None:
        """Register an instance as running."""
        self[instance.subject, instance.epoch] = instance
        if is_census(instance.subject):
            self.censuses[instance.subject] = instance

    def remove(self, subject: str, epoch: int) -> None:
        """Unregister an instance, if it is running."""
        self.pop((subject, epoch), None)
        self.censuses.pop(subject, None)
        self.listed.pop(subject, None)

    def awaits_census(self, subject: str) -> bool:
        """Return whether this robot may have voted to forget a subject in a running census."""
        census = self.censuses.get(census_of(subject)) if self.censuses else None
        if census is None or not census.subset.proposed:
            return False
        return subject_key(subject) not in self.listed.get(census.subject, ())

    def is_full(self, subject: str, more: int = 1) -> bool:
        """Return whether more instances of a subject would exceed the limits."""
        if is_census(subject):
            return False
        if not self._subjects.has_room(subject):
            return True
        return len(self) - len(self.censuses) + more > self._config.instances_max

    def has_used_open_quota(self, peer: int) -> bool:
        """Return whether a robot has used its quota of instances that no peer has joined."""
        share = max(OPENED_ALONE_MIN, self._config.instances_max // len(self._config.robots))
        alone = sum(
            instance.opener == peer and instance.subset.proposer_count <= 1
            for instance in self.values()
        )
        return alone >= share

    def open(self, record: SubjectEpochs, epoch: int, opener: int, now: int) -> Instance:
        """Create an instance and register it as running."""
        instance = self.create_instance(record, epoch, opener, now)
        self.add(instance)
        return instance

    def create_instance(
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
        subset = CommonSubset(
            rules=self._rules, subject=record.name, epoch=epoch, random=random, said=said, held=held
        )
        instance = Instance(
            rules=self._rules,
            subset=subset,
            subject=record.name,
            epoch=epoch,
            opener=opener,
            config=self._config,
            now=now,
        )
        record.live[epoch] = instance
        return instance
