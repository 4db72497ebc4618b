"""
The root of an average (averaging.py), and the age of the oldest input, which the root's clock
paces.

The root is the first live robot by name. Times are in ticks since this robot's boot.
"""

from __future__ import annotations

from collections import OrderedDict

from swarm_consensus.core.decide.protocol.messages import RelayedHeartbeat

# The root counts as gone after ROOT_ROUNDS rounds, or ROOT_GAPS average gaps, without a new
# heartbeat. On a lossy path of h robots, a delayed heartbeat merges with the next, so arrivals are
# about sqrt(h) rounds apart, like coalescing random walks. This reaches 24 rounds after 300 robots
# at 30 % loss.
ROOT_ROUNDS = 30
ROOT_GAPS = 8
# Smoothing weights for a gap that is longer or shorter than the average.
_GAP_UP = 1 / 4
_GAP_DOWN = 1 / 16
# Length of the window for tracking the oldest input, in rounds of the root.
WINDOW_ROUNDS = 64
_ROOTS_REMEMBERED = 16


class RootElection:
    """
    The root as one robot knows it.

    :ivar index: robot index of the root.
    :ivar incarnation: its boot.
    :ivar beat: its newest heartbeat counter, the number of ticks since that boot.
    """

    def __init__(self, own_index: int, own_incarnation: int, round_ticks: int, now: int) -> None:
        self._own_index = own_index
        self._own_incarnation = own_incarnation
        self._round_ticks = round_ticks
        self.index = own_index
        self.incarnation = own_incarnation
        self.beat = now
        # Sender and time of the last new heartbeat from another root, which may be gone by now.
        self._heartbeat_from = -1
        self._heartbeat_at = now
        self._mean_gap = 0.0
        # Departed roots, with their last heartbeat.
        self._departed: OrderedDict[int, tuple[int, int]] = OrderedDict()

    def on_heartbeat(self, heartbeat: RelayedHeartbeat, now: int) -> bool:
        """Adopt a newer heartbeat of the root, or a better root; return whether it was one."""
        index, incarnation, beat = heartbeat
        version = (incarnation, beat)
        if index >= self._own_index or version <= self._departed.get(index, (0, 0)):
            return False
        if index > self.index or (index == self.index and version <= (self.incarnation, self.beat)):
            return False
        self.index, self.incarnation, self.beat = heartbeat
        if index == self._heartbeat_from:
            # Cap the gap: a heartbeat that arrives after the timeout is not representative.
            gap = min(now - self._heartbeat_at, self._timeout_ticks)
            longer = gap - self._mean_gap
            self._mean_gap += longer * (_GAP_UP if longer > 0 else _GAP_DOWN)
        self._heartbeat_from = index
        self._heartbeat_at = now
        return True

    def claim_if_vacant(self, now: int) -> bool:
        """Become or stay the root unless a better one is alive; return whether this robot is it."""
        if self.index != self._own_index:
            if now - self._heartbeat_at <= self._timeout_ticks:
                return False
            self._departed[self.index] = (self.incarnation, self.beat)
            self._departed.move_to_end(self.index)
            if len(self._departed) > _ROOTS_REMEMBERED:
                self._departed.popitem(last=False)
        self.index = self._own_index
        self.incarnation = self._own_incarnation
        self.beat = now
        return True

    @property
    def epoch(self) -> int:
        """Return the number of the root's current window."""
        return self.beat // (WINDOW_ROUNDS * self._round_ticks)

    @property
    def _timeout_ticks(self) -> float:
        return max(ROOT_ROUNDS * self._round_ticks, ROOT_GAPS * self._mean_gap)


class OldestInput:
    """
    The creation tick of the oldest input. Only two windows count, so departed inputs age out.

    :ivar own: creation tick of this robot's input; None without one.
    :ivar in_window: the oldest creation tick in the current window.
    """

    def __init__(self, root_index: int) -> None:
        self._window = (root_index, -1)
        self.own: int | None = None
        self.in_window: int | None = None
        self._in_previous_window: int | None = None

    def enter_window(self, root_index: int, epoch: int) -> None:
        """Start a window, unless it is the current one."""
        if (root_index, epoch) != self._window:
            self._window = (root_index, epoch)
            self._in_previous_window = self.in_window
            self.in_window = self.own

    def record(self, root_index: int, epoch: int, born: int | None) -> None:
        """Count an input, if it was reported for the current window."""
        if born is not None and (root_index, epoch) == self._window:
            self.in_window = born if self.in_window is None else min(self.in_window, born)

    def creation_tick(self) -> int | None:
        """Return when the oldest known input was created, or None if there is none."""
        ticks = (self.own, self.in_window, self._in_previous_window)
        return min((tick for tick in ticks if tick is not None), default=None)
