"""
Carries the messages about copies of streams; what they mean the event log knows (`event_log/`).

It reads and writes files at its own pace, so it is not in the loop of the robot. Its messages wait
here until the lowest class of traffic has room for them.
"""

from __future__ import annotations

from swarm_consensus.protocols.event_log.holders import SwarmView
from swarm_consensus.protocols.event_log.messages import (
    FORMAT,
    MESSAGE_TYPES,
    Letter,
    StreamMessage,
    StreamPiece,
)
from swarm_consensus.runtime.config import RuntimeConfig
from swarm_consensus.runtime.core import Core
from swarm_consensus.runtime.events import Output
from swarm_consensus.runtime.features import NEVER, Feature
from swarm_consensus.runtime.stream_events import StreamLetters, StreamMessageReceived, SwarmSeen
from swarm_consensus.transport.budget import Budget
from swarm_consensus.transport.frame import TrafficClass
from swarm_consensus.transport.guard import Receipt

# Most bytes that wait to leave. With a byte budget it is what leaves in a tenth of a second, so
# that short messages do not wait long behind copies; at least two frames.
WAITING_BYTES_MAX = 1 << 20
WAITING_BYTES_MIN = 4_000
# Beside the data of a piece.
OVERHEAD_BYTES = 150
# Data of a piece, and of a batch of them that is fetched at once.
PIECE_BYTES_MAX, BATCH_BYTES_MAX = 16_000, 1 << 18


def copy_sizes(config: RuntimeConfig) -> tuple[int, int]:
    """
    Return how many bytes a piece has at most, and a batch about.

    With a byte budget a piece is what leaves in a moment, as two frames of other messages do, so
    that nothing more urgent waits long; a batch is what leaves in a second.
    """
    rate, frame_bytes = config.bytes_per_second, config.frame_bytes_max
    if rate:
        budget = Budget(rate, config.budget_burst_bytes, 0)
        frame_bytes = min(frame_bytes, 2 * budget.frame_bytes)
    return min(PIECE_BYTES_MAX, frame_bytes - OVERHEAD_BYTES), min(BATCH_BYTES_MAX, rate or NEVER)


class StreamFeature(Feature):
    """The part of a robot for streams that several robots hold."""

    requests = (StreamLetters,)
    messages = MESSAGE_TYPES
    needs_disk = False

    @classmethod
    def is_wanted(cls, core: Core) -> bool:
        """Return whether several robots hold a stream."""
        return core.config.copies

    def __init__(self, core: Core) -> None:
        self._robot = core.config.robot
        self._raft = core.raft
        self._state = core.state
        self._members = core.members
        self._sender = core.sender
        self._view: SwarmView | None = None
        # By what a later one replaces.
        self._waiting: dict[object, Letter] = {}
        rate = core.config.bytes_per_second
        self._waiting_max = max(WAITING_BYTES_MIN, rate // 10) if rate else WAITING_BYTES_MAX

    def idle_ticks(self, now_ns: int) -> int:
        """Return 1 while something waits for room."""
        return 1 if self._waiting else NEVER

    def handle(self, request: StreamLetters, now_ns: int, outputs: list[Output]) -> None:
        """Take messages of this robot's event log."""
        for letter in request.letters:
            message = letter.message
            if isinstance(message, StreamPiece):
                # Asked for again while it waits, it leaves once.
                place = (message.writer, message.stream, message.offset, message.number)
                self._waiting.setdefault((letter.to, place, message.end), letter)
            else:
                self._waiting[object()] = letter

    def receive(
        self, receipt: Receipt[object], message: StreamMessage, now_ns: int, outputs: list[Output]
    ) -> None:
        """Hand a message of another robot on."""
        outputs.append(StreamMessageReceived(receipt.sender, message))

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Say who is there, and send what there is room for."""
        if ticked or self._view is None:
            alive = self._members.alive(now_ns)
            view = SwarmView(
                tuple(self._raft.membership.robots),
                tuple([robot for robot in alive if robot != self._robot]),
                self._state.format >= FORMAT,
                bool(self._raft.leader),
            )
            if view != self._view:
                self._view = view
                outputs.append(SwarmSeen(view))
        if self._waiting:
            self._send()

    def _send(self) -> None:
        room = self._waiting_max - self._sender.traffic()[TrafficClass.BULK].waiting_bytes
        for key, letter in tuple(self._waiting.items()):
            if room <= 0:
                return
            del self._waiting[key]
            self._sender.offer(letter.message, letter.to)
            if isinstance(letter.message, StreamPiece):
                room -= len(letter.message.data)
            room -= OVERHEAD_BYTES
