"""
Limits on the work that one sender can cause at a receiver (docs/limits.md, 'Limits per sender').

Work is estimated from what a frame contains, not measured, so a replay drops the same frames. One
unit is about a microsecond of a desktop CPU.

A robot's allowance refills with every step of the receiver's loop. A fixed rate would not do: the
log, snapshots and streams run as fast as the receiver can acknowledge them, so it would either slow
them down or protect nothing. A limit for each step keeps the steps short, and the other senders are
served in each. A station's allowance refills with time.

Only authentic frames are charged to their sender. Signature checks that yield no accepted frame
have one allowance in common.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from msgspec import Struct
from msgspec.structs import astuple

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.radio.wire.frame import FrameHeader, LimitedSender, TrafficClass

FRAME_WORK = 20
SIGNATURE_WORK = 150
MESSAGE_WORK = 5
# For each structure in a list of a message, such as a log entry.
ITEM_WORK = 2
BYTES_PER_WORK = 200
# A batch that does not decode may have been full of the smallest items.
MALFORMED_BYTES_PER_WORK = 4
# Smaller batches hold too few items to be worth counting.
_ITEMS_FROM_BYTES = 1_200

ROBOT_WORK_PER_STEP = 20_000
ROBOT_BURST = 200_000
STATION_WORK_PER_SECOND = 150_000
STATION_BURST = 50_000
UNPROVEN_WORK_PER_SECOND = 300_000
UNPROVEN_BURST = 100_000
# How long a name stays suspect after a wasted signature check.
SUSPECT_NS = 1_000_000_000
# How long a dropped frame is reported as a current problem.
REPORT_NS = 10_000_000_000
_LOG = TrafficClass.LOG


def batch_work(size: int, messages: Sequence[object]) -> int:
    """Return the work for a decoded batch; `size` is in bytes, after decompression."""
    work = size // BYTES_PER_WORK + MESSAGE_WORK * len(messages)
    if size >= _ITEMS_FROM_BYTES:
        for message in messages:
            for field in astuple(message) if isinstance(message, Struct) else ():
                if type(field) is tuple and field and isinstance(field[0], Struct):
                    work += ITEM_WORK * len(field)
    return work


@dataclass(slots=True)
class _Dropped:
    """The counts of a `LimitedSender`, and the time and cause of its latest dropped frame."""

    excess: int = 0
    unchecked: int = 0
    at_ns: int = 0
    text: str = ''


@dataclass(slots=True)
class _Bucket:
    """
    A token bucket that may go into debt, because the work of a frame is known only afterwards.

    :ivar refilled: total refill that was offered up to the last update.
    """

    level: int
    refilled: int

    def refill(self, refilled: int, burst: int) -> int:
        if refilled > self.refilled:
            self.level = min(burst, self.level + refilled - self.refilled)
            self.refilled = refilled
        return self.level


class Allowances:
    """The remaining allowance of each sender at one receiver."""

    def __init__(self) -> None:
        self._steps = 0
        self._now_ns = 0
        self._leader = ''
        self._robots: dict[str, _Bucket] = {}
        # A station's urgent frames have their own allowance, so an upload cannot delay its stop.
        self._urgent: dict[str, _Bucket] = {}
        self._ordinary: dict[str, _Bucket] = {}
        self._unproven = _Bucket(UNPROVEN_BURST, 0)
        self._suspect_until_ns: dict[str, int] = {}
        self._limited: dict[str, _Dropped] = {}

    def begin_step(self, now_ns: int, leader: str = '') -> None:
        """
        Start a step of the receiver's loop.

        :param leader: the robot whose log the receiver follows. Its frames of the class LOG are
            free: the window of appends for a follower that catches up exceeds any useful limit.
        """
        self._leader = leader
        self._steps += 1
        self._now_ns = now_ns

    def admits(self, header: FrameHeader, station: bool) -> bool:
        """Return whether a frame's sender has allowance left; if not, count a dropped frame."""
        buckets, refilled, burst = self._buckets_for(header, station)
        bucket = buckets.get(header.sender)
        if bucket is None or bucket.refill(refilled, burst) > 0:
            return True
        self._count_drop(
            header.sender, 'sends more than its limit, and frames are dropped'
        ).excess += 1
        return False

    def charge(self, header: FrameHeader, station: bool, work: int) -> None:
        """Charge the work for an authentic frame that `admits` has let in."""
        if header.sender == self._leader and header.traffic_class == _LOG:
            return
        buckets, refilled, burst = self._buckets_for(header, station)
        if header.sender not in buckets:
            buckets[header.sender] = _Bucket(burst, refilled)
        buckets[header.sender].level -= work

    def may_verify(self, name: str) -> bool:
        """Return whether to check a signature under a name; if not, count a dropped frame."""
        if self._suspect_until_ns.get(name, 0) <= self._now_ns or self._unproven_left() > 0:
            return True
        text = 'is named in a flood of forged frames, so some of its own may be dropped unchecked'
        self._count_drop(name, text).unchecked += 1
        return False

    def charge_unproven(self, name: str, size: int) -> None:
        """Charge a signature check over `size` bytes that yielded no accepted frame."""
        self._unproven.level = self._unproven_left() - SIGNATURE_WORK - size // BYTES_PER_WORK
        self._suspect_until_ns[name] = self._now_ns + SUSPECT_NS

    def forget(self, sender: str) -> None:
        """Discard the state of a sender that is gone."""
        for buckets in (self._robots, self._urgent, self._ordinary):
            buckets.pop(sender, None)
        self._suspect_until_ns.pop(sender, None)
        self._limited.pop(sender, None)

    def limited_senders(self) -> tuple[LimitedSender, ...]:
        """Return the senders whose frames were dropped, sorted by name."""
        return tuple(
            LimitedSender(
                name,
                each.excess,
                each.unchecked,
                f'{name} {each.text}' if self._now_ns - each.at_ns < REPORT_NS else '',
            )
            for name, each in sorted(self._limited.items())
        )

    def _buckets_for(
        self, header: FrameHeader, station: bool
    ) -> tuple[dict[str, _Bucket], int, int]:
        """Return the buckets for a kind of frame, their total refill so far, and their size."""
        if not station:
            return self._robots, self._steps * ROBOT_WORK_PER_STEP, ROBOT_BURST
        urgent = header.traffic_class == TrafficClass.ELECTION
        refilled = self._now_ns * STATION_WORK_PER_SECOND // SECOND
        return self._urgent if urgent else self._ordinary, refilled, STATION_BURST

    def _unproven_left(self) -> int:
        refilled = self._now_ns * UNPROVEN_WORK_PER_SECOND // SECOND
        return self._unproven.refill(refilled, UNPROVEN_BURST)

    def _count_drop(self, name: str, text: str) -> _Dropped:
        dropped = self._limited.get(name) or self._limited.setdefault(name, _Dropped())
        dropped.at_ns = self._now_ns
        dropped.text = text
        return dropped
