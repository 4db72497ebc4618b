"""
Sends the messages of the level `agreed` in few, small rounds, at the rate of pace.py.

New statements stay in the agreement, where they merge, until a step is complete or has waited long
enough. Those of all epochs are then queued together, and leave one packet at a time. New epochs and
the retransmission timers wait for that queue, so an overload makes decisions rarer instead of
filling the channel. All of this only delays or drops messages, which the protocol tolerates.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from random import Random

from swarm_consensus.core.base.scale import Scale
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.radio.outbox import HEADER_BYTES
from swarm_consensus.core.radio.runtime.sender import Sender
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.features.agreed.protocol.agreement import Agreement
from swarm_consensus.features.agreed.protocol.effects import AgreementEffects, AgreementSend
from swarm_consensus.features.agreed.protocol.messages import (
    DIGEST_BYTES,
    Message,
    Piece,
    Statement,
)
from swarm_consensus.features.agreed.runtime.admission import EpochAdmission
from swarm_consensus.features.agreed.runtime.linger import EPOCHS_TOGETHER, LINGER_NS
from swarm_consensus.features.agreed.runtime.pace import AirtimePace, batch_airtime_ns
from swarm_consensus.features.agreed.runtime.send_queue import Address, SendQueue

# A small swarm is paced only if many epochs overload the channel, and until work has not waited for
# this long.
RELEASE_NS = 2 * SECOND
# Statements of one step, over all links and epochs, while it is not paced: 20 epochs of 5 robots.
UNPACED_STATEMENTS_MAX = 400
# Ballots of all epochs that may run at once while it is paced; their echoes fill two packets.
BALLOTS_MAX = 60
# A retransmission waits for at least this many periods of the pace.
RESEND_PERIODS = 3
# A robot counts as a sender of large inputs for this long after its last piece.
LARGE_INPUT_NS = 5 * SECOND
# A frame for one robot usually takes a detour over DDS, which reaches one in so many robots.
ROBOTS_PER_DETOUR_COPY = 16
# The state hashes of a busy swarm always differ; it resynchronizes at most once in this time.
RESYNC_NS = 10 * SECOND


class Pacer:
    """
    The paced send path of one robot.

    :ivar is_on: whether messages take this path; otherwise they take that of linger.py.
    """

    def __init__(self, agreement: Agreement, sender: Sender, random: Random, tick_ns: int) -> None:
        now_ns = sender.now_ns
        self._agreement = agreement
        self._sender = sender
        self._tick_ns = tick_ns
        self._robots = len(agreement.robots)
        self.is_on = self._robots >= Scale.MEDIUM
        self._pace = AirtimePace(
            sender.channel, self._robots, agreement.robots.index(agreement.config.robot)
        )
        self._allowance = self._pace.allowance
        self._frame_bytes = sender.links.batch_bytes - HEADER_BYTES
        self._queue = SendQueue(self._frame_bytes, self._is_needed)
        # When the round of the next broadcast begins; None if nothing waits.
        self._round_ns: int | None = None
        # The delay of this robot's broadcast within that round.
        self._turn_ns = 0
        self._ticks = 0
        # Whether the last broadcast left messages in the queue.
        self._is_draining = False
        # Whether the queue has been empty since the agreement's last tick.
        self._has_drained = True
        self._large_senders: dict[str, int] = {}
        self._limited_ns = now_ns - RELEASE_NS
        self._resynced_ns = now_ns - RESYNC_NS
        self._admission = EpochAdmission(random, now_ns)

    @property
    def due_ns(self) -> int | None:
        """Return when the next frame may be sent; None if nothing waits."""
        times = [self._allowance.opens_ns] if self._queue.next_receiver else []
        if self._round_ns is not None:
            times.append(self._round_ns + self._turn_ns)
        return min(times, default=None)

    def adapt(self, now_ns: int) -> None:
        """Follow the measured state of the channel."""
        channel = self._sender.channel
        if now_ns >= channel.due_ns:
            channel.step(now_ns)
        if self._robots < Scale.MEDIUM:
            is_overloaded = channel.queue.is_overloaded(now_ns)
            if is_overloaded and self._agreement.running_count >= EPOCHS_TOGETHER:
                self.is_on = True
                self._limited_ns = now_ns
            elif self.due_ns is None and now_ns - self._limited_ns >= RELEASE_NS:
                self.is_on = False

    # -- sending -----------------------------------------------------------------------------------

    def take_effects(self, now_ns: int) -> AgreementEffects | None:
        """Return the agreement's effects, with its new statements only if they can leave now."""
        self._plan_broadcast(now_ns)
        hold = self._is_draining or not self._is_broadcast_due(now_ns)
        return self._agreement.take_effects(hold, hold)

    def _plan_broadcast(self, now_ns: int) -> None:
        new = self._agreement.new_statements
        if not new and not self._queue.broadcast_bytes:
            self._round_ns = None
            return
        size = self._queue.broadcast_bytes + DIGEST_BYTES * sum(each.new_hashes for each in new)
        size = min(size, self._frame_bytes)
        self._turn_ns = self._pace.turn_ns(size)
        wait_ns = 0
        if not self._queue.broadcast_bytes and not any(each.is_batch_complete for each in new):
            wait_ns = max(LINGER_NS, self._pace.patience_ns(size))
        round_ns = max(now_ns + wait_ns, self._allowance.opens_ns)
        if self._round_ns is None or round_ns < self._round_ns:
            self._round_ns = round_ns

    def _is_broadcast_due(self, now_ns: int) -> bool:
        if self._round_ns is None or self._waits_for_budget:
            return False
        return self._round_ns + self._turn_ns <= now_ns

    @property
    def _waits_for_budget(self) -> bool:
        return self._sender.has_backlog(TrafficClass.AGREEMENT)

    def queue(self, sends: Iterable[AgreementSend]) -> None:
        """Queue messages whose records are on disk."""
        for send in sends:
            if not self._queue.put(send):
                self._agreement.dropped['SEND_QUEUE_FULL'] += 1

    def send_due(self, now_ns: int) -> None:
        """Send what the allowance permits: a round of responses, and one broadcast."""
        self._plan_broadcast(now_ns)
        is_broadcast_due = self._is_broadcast_due(now_ns) and self._queue.broadcast_bytes > 0
        if self._allowance.opens_ns <= now_ns and not self._waits_for_budget:
            # Responses get the airtime of one broadcast, so that requests cannot halt the epochs.
            room_ns = (self._robots - 1) * batch_airtime_ns(self._frame_bytes, self._frame_bytes)
            while room_ns > 0 and (to := self._queue.next_receiver):
                room_ns -= self._send_frame(to, now_ns)
        if is_broadcast_due:
            # The wait for this robot's turn is part of the round, not unused allowance.
            self._send_frame((), now_ns - self._turn_ns)
            self._is_draining = self._queue.broadcast_bytes > 0
            self._has_drained |= not self._is_draining
            self._round_ns = None
            # The next packet must not join this one in the outbox.
            self._plan_broadcast(now_ns + 1)
        if self._is_draining and self._allowance.opens_ns > now_ns:
            self._limited_ns = now_ns

    def _send_frame(self, to: Address, now_ns: int) -> int:
        """Send the next frame for an address, and return its airtime."""
        messages, size = self._queue.take_frame(to)
        if not messages:
            return 0
        for message in messages:
            self._sender.offer(message, to)
        copies = -(-self._robots // ROBOTS_PER_DETOUR_COPY) if to else self._robots - 1
        frame_ns = batch_airtime_ns(size, self._frame_bytes) * copies
        senders = self._robots
        if size > self._frame_bytes and isinstance(messages[0], Piece):
            # Often a single robot has a large input. Half of the share is left for the votes.
            recent = sum(now_ns - at < LARGE_INPUT_NS for at in self._large_senders.values())
            senders = min(senders, 2 * (1 + recent))
        self._allowance.spend(frame_ns * senders, now_ns)
        return frame_ns

    def _is_needed(self, message: Message) -> bool:
        """Return False for the votes and inputs of an epoch that enough robots have settled."""
        if isinstance(message, Piece) or (isinstance(message, Statement) and not message.settled):
            return self._agreement.has_instance(message.subject, message.epoch)
        return True

    def on_piece(self, robot: str, piece: Piece, now_ns: int) -> None:
        """Record which robots share the channel for large inputs."""
        if piece.size > self._frame_bytes:
            self._large_senders[robot] = now_ns

    # -- work that waits for the queue -------------------------------------------------------------

    @property
    def _tick_stretch(self) -> int:
        resend_ns = self._agreement.config.resend_ticks * self._tick_ns
        return max(1, RESEND_PERIODS * self._pace.period_ns // resend_ns)

    @property
    def is_slower_than_ticks(self) -> bool:
        """Whether the pace slows the agreement's timers."""
        return self.is_on and (self._is_draining or self._tick_stretch > 1)

    def protocol_ticks(self, ticks: int) -> int:
        """Return the agreement's ticks in this many of the loop; at most one per drained queue."""
        stretch = self._tick_stretch
        self._ticks += ticks
        if self._ticks < stretch or (self._is_draining and not self._has_drained):
            return 0
        due = 1 if self._is_draining else min(ticks, self._ticks // stretch)
        self._ticks = 0
        self._has_drained = False
        return due

    def limits_epochs(self, open_subjects: int) -> bool:
        """Return whether a new epoch needs `admit_epoch`."""
        wanted = open_subjects + self._agreement.running_count
        return self.is_on or wanted > self._epochs_max

    @property
    def _epochs_max(self) -> int:
        if self.is_on:
            return max(1, int(BALLOTS_MAX * self._sender.channel.speed) // self._robots)
        return UNPACED_STATEMENTS_MAX // max(1, self._robots * (self._robots - 1))

    def admit_epoch(self, now_ns: int) -> bool:
        """Return whether this robot may start an epoch now."""
        is_admitted = self._admission.admit(
            now_ns,
            is_full=self._is_draining or self._agreement.advancing_count >= self._epochs_max,
            backoff_ns=2 * self._pace.period_ns if self.is_on else 0,
        )
        if self.is_on and not is_admitted:
            self._limited_ns = now_ns
            self._allowance.mark_exhausted()
        return is_admitted

    def admit_resync(self) -> bool:
        """Return whether this robot may ask its peers for their epochs now."""
        now_ns = self._sender.now_ns
        if self.is_on and self._agreement.running_count and now_ns - self._resynced_ns < RESYNC_NS:
            return False
        self._resynced_ns = now_ns
        return True

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Report that new epochs wait for the channel."""
        return self._admission.findings(self._robots, now_ns)
