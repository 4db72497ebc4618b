"""A Byzantine robot in a swarm with keys that sends arbitrary, conflicting messages."""

from __future__ import annotations

from collections.abc import Sequence

from swarm_consensus.core.loop.interface.agreed_level import AgreedLevel
from swarm_consensus.core.loop.values.events import FrameArrived
from swarm_consensus.core.radio.keys.signing import SignedFrame, Signer
from swarm_consensus.core.radio.runtime.message_kinds import KINDS, MESSAGES
from swarm_consensus.core.radio.wire.frame import VERSION, Frame, FrameHeader, TrafficClass
from swarm_consensus.core.radio.wire.hashes import swarm_hash
from swarm_consensus.features.agreed.protocol.ballots import Ballot
from swarm_consensus.features.agreed.protocol.messages import Piece
from swarm_consensus.features.agreed.runtime.accusations import Accusation
from swarm_consensus.features.agreed.runtime.outcomes import BALLOTS
from swarm_testing.virtual_swarm import VirtualSwarm


class Liar:
    """
    Sender that uses the name and key of a robot that is down.

    :param key_of: robot whose key signs the frames; '' uses its own key.
    """

    def __init__(self, swarm: VirtualSwarm, robot: str, key_of: str = '') -> None:
        if swarm.world.up(robot):
            swarm.world.crash(robot)
        self.robot = robot
        self._swarm = swarm
        self._signer = Signer(swarm.keys[key_of or robot].signing_key)
        self._sequence = 0

    def frame(self, *messages: object, as_class: TrafficClass | None = None) -> Frame:
        """Return a signed frame that holds the messages."""
        self._sequence += 1
        header = FrameHeader(
            version=VERSION,
            traffic_class=KINDS[type(messages[0])].traffic_class if as_class is None else as_class,
            swarm=swarm_hash('zoo'),
            sender=self.robot,
            to='',
            incarnation=1_000,
            nonce=7,
            sequence=self._sequence,
        )
        batch = MESSAGES.encode_batch(list(messages))
        return Frame(header, batch, self._signer.sign(header, batch))

    def send(self, frame: Frame, to: Sequence[str] = ()) -> None:
        """Deliver a frame immediately to the given robots, or to all that are up."""
        for robot in to or self._swarm.robots:
            if self._swarm.world.up(robot):
                self._swarm.world.put(robot, FrameArrived(*frame))

    def say(self, *messages: object, to: Sequence[str] = ()) -> Frame:
        """Send messages in one frame and return the frame."""
        frame = self.frame(*messages)
        self.send(frame, to)
        return frame

    def piece(
        self, choice: str, epoch: int = 1, subject: str = 'goal', value: bytes = b''
    ) -> Piece:
        """Return an agreement input in which this robot proposes `choice`."""
        agreement = self._swarm.runtime('r1').feature(AgreedLevel).agreement
        place = agreement.robots.index(self.robot)
        data = BALLOTS.encode(Ballot(choice=choice, value=value))
        (piece,) = agreement.config.pieces.split(subject, epoch, place, data)
        return piece


def accusation(first: Frame, second: Frame) -> Accusation:
    """Return an accusation against the sender of two frames."""
    return Accusation(SignedFrame.of(first), SignedFrame.of(second))
