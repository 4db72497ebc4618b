"""A sliding bitmap of the sequence numbers seen from one sender (RFC 4303, 3.4.3)."""

from __future__ import annotations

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

    def fresh(self, sequence: int) -> bool:
        """Return whether a number, starting at 1, is still unused, without marking it."""
        if sequence > self.top:
            return True
        behind = self.top - sequence
        return behind < WINDOW and sequence > 0 and not self._bits >> behind & 1

    def mark(self, sequence: int) -> None:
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
