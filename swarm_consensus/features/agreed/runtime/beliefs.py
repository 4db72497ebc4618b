"""Storage and validation of this robot's beliefs about subjects at level AGREED."""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import dataclass

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import SUBJECT_CHARACTERS_MAX


@value
class OwnEvidence:
    """
    The newest belief of this robot.

    :param number: sequence number among this robot's beliefs about all subjects.
    """

    labels_hash: int
    log_likelihood: tuple[float, ...]
    born_ns: int
    number: int

    @property
    def best(self) -> int:
        """Return the index of the most likely label."""
        return self.log_likelihood.index(max(self.log_likelihood))


@dataclass(slots=True)
class OwnBelief:
    """
    This robot's belief about a subject, and the outcome of its last epoch.

    :ivar tried: number of the latest evidence that an epoch received but did not follow.
    :ivar retry_ns: earliest time to start another epoch for the subject.
    :ivar is_challenged: whether the subject's table would replace the decision in force.
    :ivar was_undecided: whether a round has passed its deadline without a first decision.
    """

    evidence: OwnEvidence
    tried: int = 0
    retry_ns: int = 0
    is_challenged: bool = False
    was_undecided: bool = False


class Beliefs:
    """
    The newest beliefs of this robot.

    :param subjects_max: maximum number of subjects; the least recently updated one is evicted
        first.
    """

    def __init__(self, subjects_max: int) -> None:
        self._subjects_max = subjects_max
        # Ordered from least to most recently updated.
        self._by_subject: OrderedDict[str, OwnBelief] = OrderedDict()
        self._numbers = 0

    def get(self, subject: str) -> OwnBelief | None:
        """Return this robot's belief about a subject."""
        return self._by_subject.get(subject)

    def forget(self, subject: str) -> None:
        """Drop this robot's belief about a subject."""
        self._by_subject.pop(subject, None)

    def put(self, belief: BeliefSeen, policy: Policy, born_ns: int) -> OwnBelief:
        """Store a newer belief and return the subject's updated entry."""
        self._numbers += 1
        labels_hash = belief.labels_hash or policy.labels_hash
        evidence = OwnEvidence(labels_hash, belief.log_likelihood, born_ns, self._numbers)
        held = self._by_subject.setdefault(belief.subject, OwnBelief(evidence))
        held.evidence = evidence
        self._by_subject.move_to_end(belief.subject)
        while len(self._by_subject) > self._subjects_max:
            self._by_subject.popitem(last=False)
        return held


def belief_problem(belief: BeliefSeen, policy: Policy) -> str:
    """Return why a belief is invalid, or '' if it is valid."""
    if len(belief.subject) > SUBJECT_CHARACTERS_MAX:
        return 'SUBJECT_TOO_LONG'
    if belief.labels_hash not in (0, policy.labels_hash):
        return 'WRONG_LABELS'
    if not policy.is_valid_row(belief.log_likelihood):
        return 'BAD_VALUES'
    return ''
