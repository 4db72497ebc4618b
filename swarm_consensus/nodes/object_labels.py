"""
What objects are, as the swarm decides it: each object of the map has a subject of its own.

Robots tell what they themselves take an object for, as beliefs on `<subject>/object_17`. What is
decided there takes the place of the likeliest label in the map.
"""

from __future__ import annotations

from collections.abc import Mapping

import numpy as np

from swarm_consensus.decision.policy import Policy
from swarm_consensus.decision.types import Decision, Level, Status
from swarm_consensus.nodes.object_messages import object_name
from swarm_consensus.perception.labels import SCORE_MAX
from swarm_consensus.perception.object_map.identities import Identity
from swarm_consensus.perception.object_map.matching import Objects
from swarm_consensus.perception.tracker import Tracks
from swarm_consensus.runtime.subject_events import BeliefSeen

# How often a robot says what it takes an object for, while it sees that.
PERIOD_NS = 500_000_000
# A robot that takes a thing for something else more probably has no belief about these labels.
SHARE_MIN = 0.5


class ObjectLabels:
    """
    The labels of objects at one robot.

    :param policy: of the subject that swarm.yaml names; it has labels.
    """

    def __init__(self, policy: Policy) -> None:
        self._policy = policy
        # By id: stamp of the newest look that was told of.
        self._told_ns: dict[int, int] = {}
        self._decided: dict[str, Decision] = {}

    def subject(self, number: int) -> str:
        """Return the subject on which it is decided what an object is."""
        return f'{self._policy.name}/{object_name(number)}'

    def beliefs(
        self, tracks: Tracks, taken_for: Mapping[int, int], now_ns: int
    ) -> list[BeliefSeen]:
        """
        Return what this robot has to say of what it has just seen.

        :param taken_for: the object of each track, by their numbers.
        """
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
            # A subject has no label for "nothing", so that doubt is spread over all labels.
            scores = min(tracks.existence[row], SCORE_MAX) * shares
            logs = np.log(scores + (1.0 - scores.sum()) / len(scores))
            logs -= logs.max()
            age_ns = max(0, now_ns - seen_ns)
            found.append(BeliefSeen(self.subject(each), 0, tuple(logs.tolist()), age_ns))
        return found

    def _is_final(self, number: int) -> bool:
        """Return whether nothing can change any more what an object is."""
        decision = self._decided.get(self.subject(number))
        return (
            decision is not None
            and decision.status is Status.DECIDED
            and decision.level is Level.COMMITTED
            and not self._policy.revise
        )

    def open(self, objects: Objects | None) -> list[str]:
        """Return the subjects of objects that may have been decided since."""
        if objects is None:
            return []
        known = {number for each in objects.identities for number in (each.id, *each.aliases)}
        self._decided = {
            name: self._decided[name] for name in map(self.subject, known) if name in self._decided
        }
        return [self.subject(number) for number in sorted(known) if not self._is_final(number)]

    def hear(self, subject: str, decision: Decision) -> bool:
        """Take in what is in force on a subject; returns whether that is news."""
        before = self._decided.get(subject)
        if not decision.status.answered or decision == before:
            return False
        self._decided[subject] = decision
        return True

    def decided(self, identity: Identity) -> Decision | None:
        """Return what was decided of an object, by whichever of its ids; None: nothing."""
        for number in (identity.id, *identity.aliases):
            decision = self._decided.get(self.subject(number))
            if decision is not None:
                return decision
        return None
