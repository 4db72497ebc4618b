"""
Client sessions: a duplicate command returns its original outcome and has no effect.

Based on section 6.3 of the Raft thesis. A request id `<session>#<sequence>` identifies one command
of a session; any other id is its own session, with sequence number 1. The table is replicated
state: it depends only on the commands and their log indexes.

The table is bounded. Outcomes are dropped when the proposer acknowledges them (`acked`), when a
session holds too many, or when the table is full and their session is the least recently used. A
command whose outcome was dropped is rejected as expired. Sessions need no registration, because
each command carries the applied index at its creation (`base_index`): if no session used after that
index was evicted, no evicted session can have seen the command. That does not cover a client's
retry, which becomes a new command; from format 18 on, deduplication.py handles the ids of clients.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Iterable, Iterator
from enum import Enum
from typing import Generic, TypeVar

from swarm_consensus.core.base.images import ImageError

# Table limits; part of the state machine, so identical on every robot.
SESSIONS_MAX = 10_000
OUTCOMES_MAX = 100_000
OUTCOME_BYTES_MAX = 8 << 20
# Exceeds the number of requests a robot can have in flight (core/decide/pending_requests.py).
SESSION_OUTCOMES_MAX = 8_192

_SEQUENCE_DIGITS_MAX = 18

OutcomeT = TypeVar('OutcomeT')

# id, floor, base index, index of the last use
SessionRow = tuple[str, int, int, int]


class SessionAdmission(Enum):
    """Decision on how to handle a command."""

    NEW = 'new'  # execute it, then record the outcome
    REPEATED = 'repeated'  # already executed: return the original outcome
    EXPIRED = 'expired'  # no longer known whether it was executed: reject it


_NEW = (SessionAdmission.NEW, None)
_EXPIRED = (SessionAdmission.EXPIRED, None)


class _Session(Generic[OutcomeT]):
    """
    State of one client session.

    :ivar floor: commands below this sequence number are rejected unless their outcome is cached.
    :ivar base_index: latest log index used by any session evicted before this one was opened.
    :ivar used_index: log index at which the session was last used.
    """

    __slots__ = ('base_index', 'cost', 'floor', 'outcomes', 'used_index')

    def __init__(self, floor: int, base_index: int, used_index: int) -> None:
        self.floor = floor
        self.base_index = base_index
        self.used_index = used_index
        self.outcomes: dict[int, OutcomeT] = {}
        self.cost = 0


def parse_request_id(request_id: str) -> tuple[str, int]:
    """Split a request id into session name and sequence number."""
    session, _, digits = request_id.rpartition('#')
    if (
        session
        and digits.isascii()
        and digits.isdigit()
        and digits[0] != '0'
        and len(digits) <= _SEQUENCE_DIGITS_MAX
    ):
        return session, int(digits)
    return request_id, 1


class Sessions(Generic[OutcomeT]):
    """
    Session table that deduplicates commands.

    :param cost: returns the size in bytes of an outcome; must be deterministic.
    :ivar evicted_index: last log index used by the most recently evicted session; 0 if none was
        evicted.
    :ivar _sessions: sessions by name, least recently used first.
    """

    def __init__(self, cost: Callable[[OutcomeT], int]) -> None:
        self.evicted_index = 0
        self._cost = cost
        self._sessions: OrderedDict[str, _Session[OutcomeT]] = OrderedDict()
        self._outcome_count = 0
        self._outcome_bytes = 0

    def __len__(self) -> int:
        return len(self._sessions)

    def __contains__(self, name: str) -> bool:
        return name in self._sessions

    def has_dropped(self, name: str, sequence: int) -> bool:
        """Return whether a session has dropped the outcomes up to this sequence number."""
        session = self._sessions.get(name)
        return session is not None and sequence < session.floor

    def outcome(self, request_id: str) -> OutcomeT | None:
        """Return the outcome of a command, or None if it was not applied or has expired."""
        name, sequence = parse_request_id(request_id)
        session = self._sessions.get(name)
        return None if session is None else session.outcomes.get(sequence)

    def admit(
        self, index: int, name: str, sequence: int, acked: int, base_index: int
    ) -> tuple[SessionAdmission, OutcomeT | None]:
        """
        Decide how to handle the command at log index `index`.

        :param name: session name.
        :param sequence: number of the command in its session.
        :param acked: the proposer has no pending requests below this sequence number; 0 if it does
            not track them, in which case sequence number 1 opens the session.
        :param base_index: the proposer's applied index when it created the command.
        :returns: the decision, and the original outcome if the command is REPEATED.
        """
        session = self._sessions.get(name)
        if session is None:
            opens = acked > 0 or sequence == 1
            if not opens or base_index < self.evicted_index:
                return _EXPIRED
            session = _Session(1, self.evicted_index, index)
            self._sessions[name] = session
        else:
            self._sessions.move_to_end(name)
            session.used_index = index
        if acked > session.floor:
            self._drop_acknowledged(session, min(acked, sequence))
        outcome = session.outcomes.get(sequence)
        if outcome is not None:
            return SessionAdmission.REPEATED, outcome
        if sequence < session.floor or base_index < session.base_index:
            return _EXPIRED
        return _NEW

    def store_outcome(self, name: str, sequence: int, outcome: OutcomeT) -> None:
        """Store the outcome of a command admitted as NEW and enforce the limits."""
        session = self._sessions[name]
        cost = self._cost(outcome)
        session.outcomes[sequence] = outcome
        session.cost += cost
        self._outcome_count += 1
        self._outcome_bytes += cost
        if len(session.outcomes) > SESSION_OUTCOMES_MAX:
            self._drop_older_half(session)
        while (
            len(self._sessions) > SESSIONS_MAX
            or self._outcome_count > OUTCOMES_MAX
            or self._outcome_bytes > OUTCOME_BYTES_MAX
        ):
            if len(self._sessions) > 1:
                self._evict_oldest_session()
            elif len(session.outcomes) > 1:
                self._drop_older_half(session)
            else:
                break

    def pop_outcomes(self, chosen: Callable[[str], bool]) -> list[tuple[str, int, OutcomeT]]:
        """
        Remove the outcomes of the chosen sessions, and return them with name and sequence number.

        A session stays in the table only if it has dropped outcomes, so that it rejects those.
        """
        taken = []
        for name, session in tuple(self._sessions.items()):
            if chosen(name):
                sequences = sorted(session.outcomes)
                taken += [(name, sequence, session.outcomes[sequence]) for sequence in sequences]
                self._drop_outcomes(session, sequences)
                if session.floor == 1:
                    del self._sessions[name]
        return taken

    def _drop_acknowledged(self, session: _Session[OutcomeT], acked: int) -> None:
        if acked <= session.floor:
            return
        if acked - session.floor <= len(session.outcomes):
            self._drop_outcomes(session, range(session.floor, acked))
        else:
            self._drop_outcomes(
                session, [sequence for sequence in session.outcomes if sequence < acked]
            )
        session.floor = acked

    def _drop_outcomes(self, session: _Session[OutcomeT], sequences: Iterable[int]) -> None:
        pop_outcome = session.outcomes.pop
        cost_of = self._cost
        count = 0
        cost = 0
        for sequence in sequences:
            outcome = pop_outcome(sequence, None)
            if outcome is not None:
                count += 1
                cost += cost_of(outcome)
        session.cost -= cost
        self._outcome_count -= count
        self._outcome_bytes -= cost

    def _drop_older_half(self, session: _Session[OutcomeT]) -> None:
        """Drop the older half of the outcomes of a session that holds too many."""
        sequences = sorted(session.outcomes)
        kept_from = sequences[len(sequences) // 2]
        self._drop_outcomes(session, sequences[: len(sequences) // 2])
        session.floor = max(session.floor, kept_from)

    def _evict_oldest_session(self) -> None:
        _, session = self._sessions.popitem(last=False)
        self.evicted_index = session.used_index
        self._outcome_count -= len(session.outcomes)
        self._outcome_bytes -= session.cost

    # -- state images ------------------------------------------------------------------------------

    def rows(self) -> tuple[SessionRow, ...]:
        """Return the sessions without their outcomes, least recently used first."""
        return tuple(
            [
                (name, session.floor, session.base_index, session.used_index)
                for name, session in self._sessions.items()
            ]
        )

    def outcomes(self) -> Iterator[tuple[int, int, OutcomeT]]:
        """Yield (position of the session in `rows`, sequence number, outcome) in order."""
        for place, session in enumerate(self._sessions.values()):
            for sequence in sorted(session.outcomes):
                yield place, sequence, session.outcomes[sequence]

    def restore(
        self,
        index: int,
        evicted_index: int,
        rows: Iterable[SessionRow],
        outcomes: Iterable[tuple[int, int, OutcomeT]],
    ) -> None:
        """
        Populate an empty table from a state image.

        :param index: log index of the image.
        :raises ImageError: if the image is inconsistent.
        """
        self.evicted_index = evicted_index
        used = evicted_index
        for name, floor, base_index, used_index in rows:
            if not used < used_index <= index or base_index > evicted_index or floor < 1:
                raise ImageError(f'session {name!r} contradicts the others')
            if name in self._sessions:
                raise ImageError(f'duplicate session {name!r}')
            used = used_index
            self._sessions[name] = _Session(floor, base_index, used_index)
        sessions = list(self._sessions.values())
        before = (-1, 0)
        for place, sequence, outcome in outcomes:
            if (place, sequence) <= before or place >= len(sessions):
                raise ImageError(f'misplaced outcome {sequence} of session {place} after {before}')
            session = sessions[place]
            if sequence < session.floor:
                raise ImageError(f'outcome {sequence} below {session.floor}')
            before = place, sequence
            cost = self._cost(outcome)
            session.outcomes[sequence] = outcome
            session.cost += cost
            self._outcome_count += 1
            self._outcome_bytes += cost
        if len(sessions) > SESSIONS_MAX or self._outcome_count > OUTCOMES_MAX:
            raise ImageError(
                f'too many sessions ({len(sessions)}) or outcomes ({self._outcome_count})'
            )
