"""
Instances that are under way at one robot: how one begins, and how many there may be.

What has ended goes on in settled.py.
"""

from __future__ import annotations

from random import Random

from swarm_consensus.protocols.agreement.config import AgreementConfig
from swarm_consensus.protocols.agreement.instance import Instance
from swarm_consensus.protocols.agreement.messages import Statement
from swarm_consensus.protocols.agreement.subject import Subject, Subjects
from swarm_consensus.protocols.agreement.subset import CommonSubset, SubsetRules

# Instances that one robot may open alone, at least.
OPENED_ALONE_MIN = 8


class UnderWay(dict[tuple[str, int], Instance]):
    """
    The instances under way, by subject and epoch.

    :param subjects: how each stands here.
    :param random: this robot's own chance.
    """

    def __init__(
        self, config: AgreementConfig, rules: SubsetRules, subjects: Subjects, random: Random
    ) -> None:
        super().__init__()
        self._config = config
        self._rules = rules
        self._subjects = subjects
        self._random = random

    def is_full(self, subject: str, more: int = 1) -> bool:
        """Return whether there is no room for more instances of a subject."""
        if not self._subjects.room(subject):
            return True
        return len(self) + more > self._config.instances_max

    def alone(self, place: int) -> bool:
        """Return whether a robot has opened as many instances as it may without the others."""
        share = max(OPENED_ALONE_MIN, self._config.instances_max // len(self._config.robots))
        alone = sum(
            instance.opener == place and instance.subset.speakers <= 1 for instance in self.values()
        )
        return alone >= share

    def open(self, record: Subject, epoch: int, opener: int, now: int) -> Instance:
        """Begin an instance that is under way from now on."""
        instance = self.make(record, epoch, opener, now)
        self[record.name, epoch] = instance
        return instance

    def make(
        self,
        record: Subject,
        epoch: int,
        opener: int,
        now: int,
        said: Statement | None = None,
        held: dict[int, bytes] | None = None,
    ) -> Instance:
        """
        Return a new instance of a subject, which may be settled.

        :param said: what this robot said in it before it was rebooted.
        :param held: inputs that it held then, by the place of the proposer.
        """
        random = Random(self._random.getrandbits(64))
        subset = CommonSubset(self._rules, record.name, epoch, random, said, held)
        instance = Instance(self._rules, subset, record.name, epoch, opener, self._config, now)
        record.live[epoch] = instance
        return instance
