"""
Object labels decided by the swarm, with one subject per object in the map.

Robots publish their own classification of an object as beliefs on `<subject>/object_17`. The
decided label replaces the most likely label in the map. A person's answer replaces both.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace

import numpy as np

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.belief_problems import age_limit
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.policy.policy import Policy
from swarm_consensus.core.decide.values.types import Decision, Level, Status, no_answer
from swarm_consensus.features.mapping.objects.map.identities import Identity
from swarm_consensus.features.mapping.objects.map.matching import LikelyObjects
from swarm_consensus.features.mapping.objects.messages import ObjectSubjectsUpdate
from swarm_consensus.features.mapping.objects.perception.labels import SCORE_MAX
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks

# Interval at which a robot publishes its belief about a visible object.
PERIOD_NS = 500_000_000
# No belief is published if the subject's labels have less total probability than this.
SHARE_MIN = 0.5

# Labels with a lower probability are omitted.
LABEL_MIN = 0.01
# Without a subject, a label is DECIDED from this probability.
CONFIDENCE = 0.8
# Returns the swarm's decision for an object, or None.
Decided = Callable[[Identity], Decision | None]


def object_name(number: int) -> str:
    """Return the user-facing name of an object."""
    return f'object_{number}'


def undecided(identity: Identity) -> Decision | None:
    """Return None for every object; the default `Decided` callback."""
    return None


def label_scores(objects: LikelyObjects, decided: Decided) -> list[dict[str, float]]:
    """Return each object's label scores, highest first, weighted by its existence."""
    scores = []
    for identity, row, existence in zip(
        objects.identities, objects.beliefs[:, :-1], objects.existence.tolist(), strict=True
    ):
        decision = decided(identity)
        if decision is not None and not decision.expired:
            share = dict(zip(objects.labels, row.tolist(), strict=True)).get(decision.choice, 0.0)
            # The beliefs include the doubt that the object exists, and a correlation preserves it.
            # The plain product removes that doubt, so it is applied again.
            confidence = decision.confidence * (1.0 if objects.correlation else existence)
            # A decision may be older than the map's evidence, which therefore caps it.
            scores.append({decision.choice: min(confidence, existence * share)})
            continue
        likely = [each for each in np.argsort(-row).tolist() if row[each] >= LABEL_MIN]
        scores.append({objects.labels[each]: existence * float(row[each]) for each in likely})
    return scores


def label_status(scores: Mapping[str, float], decision: Decision | None, duplicate: bool) -> Status:
    """Return an object's status. A subject decides the label, but not whether drift caused it."""
    if decision is not None and decision.status is not Status.DECIDED:
        return Status.LOW_CONFIDENCE
    sure = decision is not None or max(scores.values(), default=0.0) >= CONFIDENCE
    return Status.DECIDED if sure and not duplicate else Status.LOW_CONFIDENCE


def _ids(objects: LikelyObjects | None) -> set[int]:
    """Return the IDs and aliases of all objects."""
    identities = () if objects is None else objects.identities
    return {number for identity in identities for number in (identity.id, *identity.aliases)}


class ObjectLabels:
    """
    Object labels on one robot.

    :param policy: policy of the subject named in swarm.yaml; it defines the labels. If None,
        there are no beliefs and no decisions.
    :param restored: IDs of the objects that the previous boot has saved.
    :ivar answers: the committed labels that people gave, by object ID.
    """

    def __init__(self, policy: Policy | None, restored: Iterable[int] = ()) -> None:
        self._policy = policy
        self._prefix = '' if policy is None else policy.name
        # Stamp of the last reported observation, by object ID.
        self._told_ns: dict[int, int] = {}
        self._decided: dict[str, Decision] = {}
        # A map is empty after a restart, but its objects have not left: they return when seen.
        self._restored = set(restored)
        self._in_use: set[int] | None = None
        self.answers: Mapping[int, str] = {}

    @property
    def has_subject(self) -> bool:
        """Return whether a subject decides the labels."""
        return self._policy is not None

    def subject(self, number: int) -> str:
        """Return the subject on which an object's label is decided."""
        return f'{self._prefix}/{object_name(number)}'

    def is_too_old(self, age_s: float) -> bool:
        """Return whether a belief of this age exceeds the subject's limit."""
        return self._policy is not None and 0 < age_limit(self._policy)[0] < age_s * SECOND

    def beliefs(
        self, tracks: Tracks, taken_for: Mapping[int, int], now_ns: int
    ) -> list[BeliefSeen]:
        """
        Return this robot's beliefs about the objects it has just seen.

        :param taken_for: object ID by track number.
        """
        if self._policy is None:
            return []
        columns = {name: place for place, name in enumerate(tracks.labels)}
        known = [columns.get(label) for label in self._policy.labels]
        told, self._told_ns = self._told_ns, {}
        found = []
        for row, number in enumerate(tracks.numbers.tolist()):
            each = taken_for.get(number)
            if each is None:
                continue
            seen_ns = int(tracks.last_seen_ns[row])
            self._told_ns[each] = told.get(each, -PERIOD_NS)
            if seen_ns - self._told_ns[each] < PERIOD_NS or self._is_final(each):
                continue
            self._told_ns[each] = seen_ns
            beliefs = np.exp(tracks.log_beliefs[row])
            shares = np.array([0.0 if at is None else beliefs[at] for at in known])
            if shares.sum() < SHARE_MIN:
                continue
            # A subject has no background label, so that probability is spread over all labels.
            scores = min(tracks.existence[row], SCORE_MAX) * shares
            logs = np.log(scores + (1.0 - scores.sum()) / len(scores))
            logs -= logs.max()
            age_ns = max(0, now_ns - seen_ns)
            found.append(BeliefSeen(self.subject(each), 0, tuple(logs.tolist()), age_ns))
        return found

    def _is_final(self, number: int) -> bool:
        """Return whether an object's label is final."""
        decision = self._decided.get(self.subject(number))
        return (
            decision is not None
            and decision.status is Status.DECIDED
            and decision.level is Level.COMMITTED
            and not (self._policy and self._policy.revise)
        )

    def open(self, objects: LikelyObjects | None) -> list[str]:
        """Return the subjects of objects whose label may still change."""
        if self._policy is None:
            return []
        known = _ids(objects)
        self._decided = {
            name: self._decided[name] for name in map(self.subject, known) if name in self._decided
        }
        return [self.subject(number) for number in sorted(known) if not self._is_final(number)]

    def in_use(self, objects: LikelyObjects | None) -> ObjectSubjectsUpdate | None:
        """Return the subjects that `keep` must not forget, or None if they have not changed."""
        if self._policy is None or not self._policy.keep_ns:
            return None
        on_map = _ids(objects)
        self._restored -= on_map
        in_use = on_map | self._restored
        if in_use == self._in_use:
            return None
        self._in_use = in_use
        return ObjectSubjectsUpdate(tuple(map(self.subject, sorted(in_use))))

    def hear(self, subject: str, decision: Decision | None) -> bool:
        """Record the current decision on a subject, or that it has none; return if that is new."""
        if decision is None:
            return self._decided.pop(subject, None) is not None
        if not decision.status.answered and not decision.expired:
            return False
        # These can differ at each read, and the map shows neither.
        decision = replace(decision, oldest_age_s=-1.0, reason='')
        if decision == self._decided.get(subject):
            return False
        self._decided[subject] = decision
        return True

    def is_undecided(self, identity: Identity, label: str) -> bool:
        """Return whether a subject has yet to decide an object that seems to have this label."""
        if self._policy is None or label not in self._policy.labels:
            return False
        decision = self.decided(identity)
        return decision is None or decision.status is not Status.DECIDED

    def decided(self, identity: Identity) -> Decision | None:
        """Return the decision for an object under any of its IDs, or None. It may have expired."""
        if label := self.answers.get(identity.id):
            subject = self.subject(identity.id)
            answered = no_answer(subject, Level.COMMITTED, Status.DECIDED, 'a person answered')
            return replace(answered, choice=label, confidence=SCORE_MAX)
        subjects = map(self.subject, (identity.id, *identity.aliases))
        decisions = [self._decided[subject] for subject in subjects if subject in self._decided]
        return min(decisions, key=lambda decision: decision.expired, default=None)
