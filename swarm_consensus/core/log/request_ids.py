"""Request ids of this robot's proposals, with one session per boot (state/sessions.py)."""

from __future__ import annotations

from collections import OrderedDict


class RequestIds:
    """
    Generates ids unique to this robot and boot, and tracks the pending ones.

    :ivar acked: lowest sequence number whose outcome this robot may still request.
    :ivar _pending: pending ids with their sequence numbers, oldest first.
    """

    def __init__(self, robot: str, incarnation: int) -> None:
        self._session = f'{robot}:{incarnation}'
        self._sequence = 0
        self._others = 0
        self._pending: OrderedDict[str, int] = OrderedDict()
        # Cached because every proposal reads it.
        self.acked = 1

    @property
    def pending(self) -> tuple[str, ...]:
        """Return the ids of the pending proposals."""
        return tuple(self._pending)

    def new_proposal(self) -> str:
        """Return a new proposal id; call `release` when the proposal has finished."""
        self._sequence += 1
        request_id = f'{self._session}#{self._sequence}'
        self._pending[request_id] = self._sequence
        return request_id

    def release(self, request_id: str) -> None:
        """Mark a proposal as no longer pending; unknown ids are ignored."""
        sequence = self._pending.pop(request_id, None)
        if sequence == self.acked:
            self.acked = next(iter(self._pending.values()), self._sequence + 1)

    def new_read(self) -> str:
        """Return an id for a request that does not change state and needs no session."""
        self._others += 1
        return f'{self._session}/{self._others}'
