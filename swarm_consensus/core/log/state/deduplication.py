"""
Decides whether a command is new, a duplicate with a known outcome, or an expired duplicate.

Before format 18, all request ids share the session table (sessions.py). From then on, that table
serves the robots' own sessions, whose proposers acknowledge their outcomes. The ids of clients are
recorded in `SeenIds`, and the newest outcomes of each class of ids are cached here.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Iterator, Sequence
import re
from typing import Generic, TypeVar

from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.seen_ids import (
    BUCKETS,
    BucketRow,
    IdPosition,
    SeenIds,
    position_in,
)
from swarm_consensus.core.log.state.sessions import (
    SessionAdmission,
    SessionRow,
    Sessions,
    parse_request_id,
)
from swarm_consensus.core.log.state.storage_format import ApplyRules

# Limits for each class of ids; part of the state machine, so identical on every robot.
CACHED_MAX = 10_000
CACHED_BYTES_MAX = 4 << 20

# The name of a robot's own session (core/log/request_ids.py).
_ROBOT_SESSION = re.compile('.+:[0-9]+').fullmatch
_NEW = (SessionAdmission.NEW, None)
_EXPIRED = (SessionAdmission.EXPIRED, None)

OutcomeT = TypeVar('OutcomeT')


@value
class ClientIdsImage:
    """
    State image of the clients' request ids.

    :param cached: session names of the cached outcomes, by class and then oldest first. In the rows
        of outcomes, their positions follow those of the session table.
    """

    cached: tuple[str, ...]
    seen: tuple[BucketRow, ...]


class Deduplication(Generic[OutcomeT]):
    """
    The request ids that the log has applied.

    :param cost: returns the size in bytes of an outcome; must be deterministic.
    :ivar _seen: None until the first command of format 18.
    :ivar _admitted: session and number of the last admitted command, and its position if it is a
        client's.
    """

    def __init__(self, cost: Callable[[OutcomeT], int]) -> None:
        self.sessions = Sessions(cost)
        self._cost = cost
        self._seen: SeenIds | None = None
        self._cached: list[OrderedDict[tuple[str, int], OutcomeT]] = [
            OrderedDict() for _ in BUCKETS
        ]
        self._cached_bytes = [0 for _ in BUCKETS]
        self._admitted: tuple[tuple[str, int], IdPosition | None] = (('', 0), None)

    def outcome(self, request_id: str) -> OutcomeT | None:
        """Return the outcome of a command, or None if it was not applied or has expired."""
        key = parse_request_id(request_id)
        for cached in self._cached:
            if key in cached:
                return cached[key]
        return self.sessions.outcome(request_id)

    def is_duplicate(self, request_id: str) -> bool:
        """Return whether a command with this id would be treated as a duplicate."""
        key = parse_request_id(request_id)
        return (
            self.outcome(request_id) is not None
            or self.sessions.has_dropped(*key)
            or (self._seen is not None and position_in(*key) in self._seen)
        )

    def admit(
        self, index: int, rules: ApplyRules, request_id: str, acked: int, base_index: int
    ) -> tuple[SessionAdmission, OutcomeT | None]:
        """Decide how to handle a command, like `Sessions.admit`; `store_outcome` follows NEW."""
        if self._seen is None and rules.separates_client_ids:
            self._migrate_client_outcomes()
        key = parse_request_id(request_id)
        name, number = key
        if self._seen is None or (acked and _ROBOT_SESSION(name)):
            self._admitted = key, None
            return self.sessions.admit(index, name, number, acked, base_index)
        position = position_in(name, number)
        outcome = self._cached[position[0]].get(key)
        if outcome is None and name in self.sessions:
            outcome = self.sessions.outcome(request_id)
            if self.sessions.has_dropped(name, number):
                return _EXPIRED
        if outcome is not None:
            return SessionAdmission.REPEATED, outcome
        # The session table may have applied and evicted a command that is older than the format.
        if position in self._seen or base_index < self.sessions.evicted_index:
            return _EXPIRED
        self._admitted = key, position
        return _NEW

    def store_outcome(self, outcome: OutcomeT) -> None:
        """Store the outcome of the command that was last admitted as NEW."""
        key, position = self._admitted
        if position is None:
            self.sessions.store_outcome(*key, outcome)
        else:
            self._record_client_id(key, position, outcome)

    def _record_client_id(
        self, key: tuple[str, int], position: IdPosition, outcome: OutcomeT
    ) -> None:
        assert self._seen is not None
        self._seen.add(position)
        self._cache_outcome(position[0], key, outcome)

    def _cache_outcome(self, id_class: int, key: tuple[str, int], outcome: OutcomeT) -> None:
        cached = self._cached[id_class]
        cached[key] = outcome
        size = self._cached_bytes[id_class] + self._cost(outcome)
        while len(cached) > CACHED_MAX or size > CACHED_BYTES_MAX:
            size -= self._cost(cached.popitem(last=False)[1])
        self._cached_bytes[id_class] = size

    def _migrate_client_outcomes(self) -> None:
        """Move the clients' outcomes out of the session table."""
        self._seen = SeenIds()
        for name, number, outcome in self.sessions.pop_outcomes(
            lambda name: not _ROBOT_SESSION(name)
        ):
            self._record_client_id((name, number), position_in(name, number), outcome)

    # -- state images ------------------------------------------------------------------------------

    def image(self) -> ClientIdsImage | None:
        """Return the image of the clients' ids; None before format 18."""
        if self._seen is None:
            return None
        names = [name for cached in self._cached for name, _ in cached]
        return ClientIdsImage(tuple(names), self._seen.rows())

    def outcomes(self) -> Iterator[tuple[int, int, OutcomeT]]:
        """Yield (position, sequence number, outcome) in order; see `ClientIdsImage`."""
        yield from self.sessions.outcomes()
        place = len(self.sessions)
        for cached in self._cached:
            for (_, number), outcome in cached.items():
                yield place, number, outcome
                place += 1

    def restore(
        self,
        index: int,
        evicted_index: int,
        rows: Sequence[SessionRow],
        outcomes: Sequence[tuple[int, int, OutcomeT]],
        clients: ClientIdsImage | None,
    ) -> None:
        """
        Populate an empty table from a state image, like `Sessions.restore`.

        :raises ImageError: if the image is inconsistent.
        """
        names = () if clients is None else clients.cached
        first = len(outcomes) - len(names)
        if first < 0:
            raise ImageError(f'{len(names)} request ids with {len(outcomes)} outcomes: too few ids')
        self.sessions.restore(index, evicted_index, rows, outcomes[:first])
        if clients is None:
            return
        self._seen = SeenIds(clients.seen)
        for offset, (place, number, outcome) in enumerate(outcomes[first:]):
            key = names[offset], number
            id_class = position_in(*key)[0]
            if place != len(rows) + offset or key in self._cached[id_class]:
                raise ImageError(f'outcome {number} of session {key[0]!r} is misplaced')
            self._cache_outcome(id_class, key, outcome)
