"""
Transports stream replication messages for the event log (`event_log/`).

The event log does file I/O at its own pace, so it runs outside the robot's main loop. Its messages
are queued here until the lowest traffic class has capacity.
"""

from __future__ import annotations

from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.core.radio.pacing.budget import Budget
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.features.event_log.messages import (
    StreamLetters,
    StreamMessageReceived,
    SwarmSeen,
)
from swarm_consensus.features.event_log.protocol.holders import ReplicationView
from swarm_consensus.features.event_log.protocol.messages import Letter, StreamMessage, StreamPiece

# Limits of the send queue. With a byte budget the limit is 0.1 s of budget, but at least two
# frames, so that short messages do not wait long behind stream data.
WAITING_BYTES_MAX = 1 << 20
WAITING_BYTES_MIN = 4_000
# Size of a piece, excluding its data.
OVERHEAD_BYTES = 150
# Maximum data size of a piece, and of a batch of pieces fetched at once.
PIECE_BYTES_MAX, BATCH_BYTES_MAX = 16_000, 1 << 18


def copy_sizes(config: RuntimeConfig) -> tuple[int, int]:
    """
    Return the maximum piece size and the approximate batch size in bytes.

    With a byte budget, a piece is no larger than two ordinary frames, so that urgent messages do
    not wait long, and a batch is one second of budget.
    """
    rate, frame_bytes = config.bytes_per_second, config.frame_bytes_max
    if rate:
        budget = Budget(rate, config.budget_burst_bytes, 0)
        frame_bytes = min(frame_bytes, 2 * budget.frame_bytes)
    return min(PIECE_BYTES_MAX, frame_bytes - OVERHEAD_BYTES), min(BATCH_BYTES_MAX, rate or NEVER)


class EventLogFeature(Feature):
    """Runtime feature that replicates the streams of the event log."""

    needs_disk = False

    def __init__(self, core: Core) -> None:
        self._robot = core.config.robot
        self._raft = core.raft
        self._members = core.members
        self._sender = core.sender
        self._view: ReplicationView | None = None
        # Queued messages, by deduplication key.
        self._waiting: dict[object, Letter] = {}
        rate = core.config.bytes_per_second
        self._waiting_max = max(WAITING_BYTES_MIN, rate // 10) if rate else WAITING_BYTES_MAX

    def ticks_until_due(self, now_ns: int) -> int:
        """Return 1 while messages are queued."""
        return 1 if self._waiting else NEVER

    def handle(self, request: StreamLetters, now_ns: int, outputs: list[Output]) -> None:
        """Queue messages from this robot's event log."""
        if request.at_once:
            self._sender.skip_linger(TrafficClass.BULK)
        for letter in request.letters:
            message = letter.message
            if isinstance(message, StreamPiece):
                # A piece that is requested again while queued is sent only once.
                place = (message.writer, message.stream, message.offset, message.number)
                self._waiting.setdefault((letter.to, place, message.end), letter)
            else:
                self._waiting[object()] = letter

    def receive(
        self, receipt: Receipt[object], message: StreamMessage, now_ns: int, outputs: list[Output]
    ) -> None:
        """Forward a peer's message to the event log."""
        outputs.append(StreamMessageReceived(receipt.sender, message))

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Report changes in the swarm, and send queued messages as capacity allows."""
        if ticked or self._view is None:
            alive = self._members.alive(now_ns)
            view = ReplicationView(
                tuple(self._raft.membership.robots),
                tuple([robot for robot in alive if robot != self._robot]),
            )
            if view != self._view:
                self._view = view
                outputs.append(SwarmSeen(view))
        if self._waiting:
            self._send()

    def _send(self) -> None:
        room = self._waiting_max - self._sender.queued_bytes(TrafficClass.BULK)
        for key, letter in tuple(self._waiting.items()):
            if room <= 0:
                return
            del self._waiting[key]
            self._sender.offer(letter.message, letter.to)
            if isinstance(letter.message, StreamPiece):
                room -= len(letter.message.data)
            room -= OVERHEAD_BYTES
