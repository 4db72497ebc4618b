"""The sequence numbers that each sender has used, for replay protection."""

from __future__ import annotations

from collections.abc import Callable

from swarm_consensus.core.radio.wire.frame import FrameHeader, TrafficClass

# Windows are kept for this many processes of each station; the least recently heard is discarded.
STATION_PROCESSES_MAX = 256
WINDOW = 1024
_MASK = (1 << WINDOW) - 1


class ReplayWindow:
    """
    A window that distinguishes fresh sequence numbers from used ones.

    Numbers may arrive with gaps and in any order. A number WINDOW or more below the largest counts
    as used, since it is outside the window.
    """

    __slots__ = ('_bits', 'top')

    def __init__(self) -> None:
        self.top = 0  # largest number marked; 0 if none
        self._bits = 0  # bit i: top - i was marked

    def is_fresh(self, sequence: int) -> bool:
        """Return whether a number, starting at 1, is still unused, without marking it."""
        if sequence > self.top:
            return True
        behind = self.top - sequence
        return behind < WINDOW and sequence > 0 and not self._bits >> behind & 1

    def mark_used(self, sequence: int) -> None:
        """Mark a fresh number as used; call only after all checks, as it moves the window."""
        ahead = sequence - self.top
        if ahead >= WINDOW:
            self._bits = 1
            self.top = sequence
        elif ahead > 0:
            self._bits = (self._bits << ahead | 1) & _MASK
            self.top = sequence
        else:
            self._bits |= 1 << -ahead


class BootWindows:
    """The frames seen from one boot of a robot, or from one process of a station."""

    __slots__ = ('incarnation', 'nonce', 'windows')

    def __init__(self, incarnation: int, nonce: int) -> None:
        self.incarnation = incarnation
        self.nonce = nonce
        # One window per class: snapshot frames may wait behind thousands of heartbeats and would
        # fall out of a shared window.
        self.windows = tuple(ReplayWindow() for _ in TrafficClass)

    def is_replay(self, header: FrameHeader) -> bool:
        """Return whether a frame was seen before, or belongs to an earlier boot."""
        if header.incarnation != self.incarnation:
            return header.incarnation < self.incarnation
        # A boot has one nonce, so this is another robot with the same name, or a forgery.
        if header.nonce != self.nonce:
            return True
        return not self.windows[header.traffic_class].is_fresh(header.sequence)


class StationWindows:
    """
    The windows of stations. Several processes may share a name and key, and none has a boot number.

    :param names_max: number of names to keep; the least recently heard is discarded.
    :param discarded: called with each discarded name.
    """

    def __init__(self, names_max: int, discarded: Callable[[str], None]) -> None:
        self._names_max = names_max
        self._discarded = discarded
        self._names: dict[str, dict[int, BootWindows]] = {}

    def get(self, header: FrameHeader) -> BootWindows | None:
        """Return the windows of a frame's process, or None if it is new."""
        return self._names.get(header.sender, {}).get(header.nonce)

    def get_or_create(self, header: FrameHeader) -> BootWindows:
        """Return the windows for an accepted frame, and mark them as the most recently used."""
        processes = self._names.pop(header.sender, {})
        self._names[header.sender] = processes
        windows = processes.pop(header.nonce, None) or BootWindows(header.incarnation, header.nonce)
        processes[header.nonce] = windows
        if len(processes) > STATION_PROCESSES_MAX:
            del processes[next(iter(processes))]
        if len(self._names) > self._names_max:
            oldest = next(iter(self._names))
            del self._names[oldest]
            self._discarded(oldest)
        return windows
