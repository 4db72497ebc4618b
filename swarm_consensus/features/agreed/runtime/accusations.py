"""
Proofs of equivocation: two contradictory frames signed by the same robot.

Any robot with both frames can verify the proof, so it is broadcast, persisted and reported to
users. If the operator enables exclusion, this robot ignores the accused robot at level AGREED, as
if it had crashed, and the leader removes it from the log membership.
"""

from __future__ import annotations

from functools import reduce
from operator import xor

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.raft import Raft
from swarm_consensus.core.log.raft.status import Role
from swarm_consensus.core.log.request_ids import RequestIds
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Misbehaved, Notice, Output
from swarm_consensus.core.radio.keys.signing import SignedFrame, Verifier
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.core.radio.wire.frame import Frame
from swarm_consensus.features.agreed.protocol.agreement import Agreement
from swarm_consensus.features.agreed.protocol.effects import Contradiction
from swarm_consensus.features.agreed.protocol.messages import Piece, Statement
from swarm_consensus.features.agreed.protocol.slots import contradiction
from swarm_consensus.features.agreed.protocol.subject import subject_hash
from swarm_consensus.features.agreed.settings import AgreedSettings

KEY = 'accused/'
# Ticks between the leader's attempts to remove a robot from the membership.
CHANGE_TICKS = 50


@value
class Accusation:
    """Two contradictory frames from one robot."""

    first: SignedFrame
    second: SignedFrame


class Accusations:
    """
    The equivocation proofs held by this robot, at most one per robot.

    :param swarm: hash of the swarm name.
    :param messages: codec for the message batches in frames.
    :param verifier: signature verifier; None if the swarm has no keys, so nothing can be proved.
    """

    def __init__(
        self,
        config: RuntimeConfig,
        swarm: int,
        agreement: Agreement,
        messages: Codec[object],
        verifier: Verifier | None,
    ) -> None:
        self._config = config
        self._excludes = config.of(AgreedSettings).exclude
        self._swarm = swarm
        self._agreement = agreement
        self._messages = messages
        self._verifier = verifier
        self._proofs: dict[str, Accusation] = {}
        self._next_change = 0
        self._discredited: set[str] = set()

    @property
    def proofs(self) -> tuple[Accusation, ...]:
        """Return all proofs, sorted by robot name."""
        return tuple(self._proofs[robot] for robot in self.accused)

    @property
    def state_hash(self) -> int:
        """Return a hash of the accused robots, computed as for subjects."""
        return reduce(xor, (subject_hash(f'{KEY}{robot}', 1) for robot in self._proofs), 0)

    @property
    def accused(self) -> tuple[str, ...]:
        """Return the sorted names of the robots proven to have lied."""
        return tuple(sorted(self._proofs))

    @property
    def excluded(self) -> tuple[str, ...]:
        """Return the robots that this robot ignores."""
        return self.accused if self._excludes else ()

    def restore(self, accusation: Accusation) -> None:
        """Restore a persisted proof without verifying it again."""
        self._store_proof(accusation)

    def proof_of(self, detected: Contradiction) -> Accusation | None:
        """Return the proof for a contradiction that the agreement detected."""
        _, first = detected.first
        _, second = detected.second
        if not isinstance(first, Frame) or not isinstance(second, Frame):
            return None
        return Accusation(SignedFrame.of(first), SignedFrame.of(second))

    def on_peer_accusation(
        self, accuser: str, accusation: Accusation, outputs: list[Output]
    ) -> tuple[Record, Accusation] | None:
        """
        Verify an accusation from a peer; return the same as `accuse`.

        Verification costs as much as many frames. An honest robot never sends an invalid proof, so
        further accusations from a peer that does are ignored until the next boot.
        """
        robot = accusation.first.sender
        if accuser in self._discredited or robot in self._proofs or robot == self._config.robot:
            return None
        proven = self.accuse(accusation, outputs)
        if proven is None:
            self._discredited.add(accuser)
        return proven

    def accuse(
        self, accusation: Accusation, outputs: list[Output]
    ) -> tuple[Record, Accusation] | None:
        """
        Verify an accusation.

        :returns: the record to persist and the proof to broadcast, if the accusation is new and
            valid.
        """
        robot = accusation.first.sender
        if robot in self._proofs or robot == self._config.robot:
            # Only peers evaluate accusations against this robot; its own verdict would be
            # worthless.
            return None
        what = self._describe_contradiction(accusation)
        if what is None:
            return None
        self._store_proof(accusation)
        excluded = robot in self.excluded
        consequence = (
            'its messages are now ignored' if excluded else 'its messages are still accepted'
        )
        text = f"'{robot}' lies: {what}; {consequence} (agreed_on_equivocation)"
        outputs.append(Notice(text, warning=True))
        proof = self._messages.encode(accusation)
        outputs.append(Misbehaved(robot, what, excluded, proof))
        return Record(f'{KEY}{robot}', proof), accusation

    def _store_proof(self, accusation: Accusation) -> None:
        robot = accusation.first.sender
        self._proofs[robot] = accusation
        if self._excludes and robot in self._config.robots:
            self._agreement.mute(robot)

    def _describe_contradiction(self, accusation: Accusation) -> str | None:
        """Describe the contradiction between two frames, or return None if there is none."""
        frames = accusation.first, accusation.second
        robot = accusation.first.sender
        if self._verifier is None or robot not in self._config.robots:
            return None
        for frame in frames:
            if (frame.sender, frame.swarm) != (robot, self._swarm):
                return None
            if not self._verifier.verify_proof(frame):
                return None
        try:
            first_batch, second_batch = [
                self._messages.decode_batch(frame.batch) for frame in frames
            ]
        except MalformedError:
            return None
        place = self._agreement.robots.index(robot)
        rules = self._agreement.config.pieces
        by_instance: dict[tuple[str, int], list[Statement | Piece]] = {}
        for message in first_batch:
            if isinstance(message, (Statement, Piece)):
                by_instance.setdefault((message.subject, message.epoch), []).append(message)
        for message in second_batch:
            if isinstance(message, (Statement, Piece)):
                for first in by_instance.get((message.subject, message.epoch), ()):
                    what = contradiction(first, message, place, rules)
                    if what:
                        return f'{what} in epoch {first.epoch} of {first.subject}'
        return None

    def exclude(self, raft: Raft, request_ids: RequestIds, now_ticks: int) -> None:
        """Remove excluded robots from the membership if this robot is the leader and can."""
        if not self.excluded or raft.role is not Role.LEADER or now_ticks < self._next_change:
            return
        membership = raft.status().membership
        if membership.joint:
            return
        voters = tuple(robot for robot in membership.voters if robot not in self._proofs)
        learners = tuple(robot for robot in membership.learners if robot not in self._proofs)
        if (voters, learners) != (membership.voters, membership.learners) and voters:
            self._next_change = now_ticks + CHANGE_TICKS
            raft.change_membership(request_ids.new_read(), voters, learners, CHANGE_TICKS)
