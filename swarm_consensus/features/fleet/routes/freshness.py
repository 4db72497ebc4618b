"""Tracks how old a robot's copy of the log may be."""

from __future__ import annotations

from swarm_consensus.core.base.values import value


@value
class _LeaderCommit:
    """A commit index of the leader, and the time at which this robot knew it."""

    index: int
    known_ns: int


class LogFreshness:
    """A copy that has applied the leader's commit index of some time was current at that time."""

    def __init__(self, now_ns: int) -> None:
        self._started_ns = now_ns
        # The last time at which the copy is known to have been current, or the start.
        self._current_ns = now_ns
        # The oldest commit index that is not applied yet. Newer ones do not replace it, since a
        # robot that lags slightly would then never catch up.
        self._awaited: _LeaderCommit | None = None

    @property
    def was_never_current(self) -> bool:
        """Whether the copy has not caught up with a leader since the start."""
        return self._current_ns == self._started_ns

    def age_ns(self, now_ns: int) -> int:
        """Return the time since the copy was last known to be current."""
        return now_ns - self._current_ns

    def update(self, applied_index: int, leader_commit: int | None, now_ns: int) -> None:
        """Compare the applied index with the leader's; `leader_commit` is None without a quorum."""
        if self._awaited and applied_index >= self._awaited.index:
            self._current_ns = self._awaited.known_ns
            self._awaited = None
        if leader_commit is None:
            return
        if applied_index >= leader_commit:
            self._current_ns = now_ns
            self._awaited = None
        elif self._awaited is None:
            self._awaited = _LeaderCommit(leader_commit, now_ns)
