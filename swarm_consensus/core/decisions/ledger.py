"""
Ledger of decisions, by subject and in log order. Equal logs give equal ledgers.

The current decision of each subject is kept forever. The history is bounded and records the log
index from which it is complete.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Mapping, Sequence
import heapq
import itertools
from operator import attrgetter
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.images import ImageError
from swarm_consensus.core.base.reasons import OTHER_REVISION
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decisions.types import (
    ANY_REVISION,
    Command,
    Decision,
    Level,
    Status,
    no_answer,
)

# History limits. They are part of the state machine and must match on every robot.
HISTORY_MAX = 10_000
HISTORY_BYTES_MAX = 8 << 20
# Bytes counted per decision in addition to its value.
DECISION_OVERHEAD_BYTES = 500
# Number of empty slots at the front of the list that triggers compaction.
_SLACK = 1_000

# Placeholder for an empty slot, so that the dropped decision can be freed.
_DROPPED = no_answer('', Level.COMMITTED, Status.UNDECIDED, 'no longer kept')

_REASON = Bounds(length_max=1024)
_SUBJECTS = Bounds(length_max=1_000_000)

# subject, revision, choice, value, confidence, status, index, term, proposer, voters, latency in s,
# reason; the level of a logged decision is always COMMITTED
DecisionRow = tuple[
    str, int, str, bytes, float, int, int, int, str, tuple[str, ...], float, Annotated[str, _REASON]
]


@value
class LedgerImage:
    """
    Image of a ledger; equal ledgers have equal images.

    :param history_from: log index from which the history is complete.
    :param older: current decisions that precede `history_from`, in log order.
    :param history: recent decisions, in log order.
    """

    history_from: int
    older: Annotated[tuple[DecisionRow, ...], _SUBJECTS]
    history: tuple[DecisionRow, ...]


class Ledger:
    """
    Decisions, indexed by subject and in log order.

    :ivar history_from: log index from which `slice` returns every decision.
    :ivar _history: decisions in log order, starting at `_start`.
    """

    def __init__(self) -> None:
        self.history_from = 1
        self._by_subject: dict[str, Decision] = {}
        self._history: list[Decision] = []
        self._start = 0
        self._bytes = 0

    def current(self, subject: str) -> Decision | None:
        """Return the decision in force for a subject."""
        return self._by_subject.get(subject)

    @property
    def in_force(self) -> Mapping[str, Decision]:
        """Return a read-only view of the current decision for each subject."""
        return self._by_subject

    def newest_in_force(self) -> tuple[Decision, ...]:
        """Return the current decisions of the last HISTORY_MAX subjects, in log order."""
        newest = heapq.nlargest(HISTORY_MAX, self._by_subject.values(), key=attrgetter('index'))
        return tuple(reversed(newest))

    def revision(self, subject: str) -> int:
        """Return the revision of a subject, or 0 if it is undecided."""
        decision = self._by_subject.get(subject)
        return 0 if decision is None else decision.revision

    def slice(self, from_index: int, count_max: int, value_bytes_max: int) -> Sequence[Decision]:
        """
        Return the retained decisions with index >= `from_index`, in log order.

        :param count_max: maximum number of decisions to return.
        :param value_bytes_max: maximum total size of the values; the first decision is always
            returned, so that paging makes progress.
        """
        low = bisect_left(self._history, from_index, lo=self._start, key=attrgetter('index'))
        chosen: list[Decision] = []
        value_bytes = 0
        for decision in itertools.islice(self._history, low, low + count_max):
            value_bytes += len(decision.value)
            if chosen and value_bytes > value_bytes_max:
                break
            chosen.append(decision)
        return tuple(chosen)

    def apply(self, index: int, term: int, command: Command) -> tuple[Decision, bool]:
        """
        Apply one command that was not applied before.

        :returns: the new decision, or else the current one with status REFUSED and a reason
            (revision 0 if there is none); and whether a decision was made.
        """
        current = self._by_subject.get(command.subject)
        revision = 0 if current is None else current.revision
        if command.expected_revision not in (ANY_REVISION, revision):
            reason = (
                f"'{command.subject}' {OTHER_REVISION} {revision}, "
                f'the proposal expected {command.expected_revision}'
            )
            return self.refused(command, reason), False
        decision = Decision(
            subject=command.subject,
            revision=revision + 1,
            choice=command.choice,
            value=command.value,
            confidence=command.confidence,
            level=Level.COMMITTED,
            status=command.status,
            index=index,
            term=term,
            proposer=command.proposer,
            voters=command.voters,
            latency_s=command.elapsed_us * 1e-6,
            reason='',
            robots=len(command.voters),
        )
        self._by_subject[command.subject] = decision
        self._history.append(decision)
        self._bytes += decision_bytes(decision)
        while (count := len(self._history) - self._start) > 1 and (
            count > HISTORY_MAX or self._bytes > HISTORY_BYTES_MAX
        ):
            self._drop_oldest()
        return decision, True

    def refused(self, command: Command, reason: str) -> Decision:
        """Return the response to a refused command: the current decision and the reason."""
        current = self._by_subject.get(command.subject)
        return Decision(
            subject=command.subject,
            revision=0 if current is None else current.revision,
            choice='' if current is None else current.choice,
            value=b'' if current is None else current.value,
            confidence=0.0 if current is None else current.confidence,
            level=Level.COMMITTED,
            status=Status.REFUSED,
            index=0 if current is None else current.index,
            term=0 if current is None else current.term,
            proposer='' if current is None else current.proposer,
            voters=() if current is None else current.voters,
            latency_s=0.0,
            reason=reason,
            robots=0 if current is None else current.robots,
        )

    def _drop_oldest(self) -> None:
        oldest = self._history[self._start]
        self._bytes -= decision_bytes(oldest)
        self.history_from = oldest.index + 1
        self._history[self._start] = _DROPPED
        self._start += 1
        if self._start >= _SLACK:
            del self._history[: self._start]
            self._start = 0

    # -- images -----------------------------------------------------------------------------------

    def image(self) -> LedgerImage:
        """Return an image of the ledger."""
        older = [d for d in self._by_subject.values() if d.index < self.history_from]
        older.sort(key=attrgetter('index'))
        history = itertools.islice(self._history, self._start, None)
        return LedgerImage(
            self.history_from,
            tuple([decision_row(decision) for decision in older]),
            tuple([decision_row(decision) for decision in history]),
        )

    @classmethod
    def restored(cls, image: LedgerImage, index: int) -> Ledger:
        """
        Restore a ledger from an image.

        :param index: log index at which the image was taken.
        :raises ImageError: the image is inconsistent.
        """
        self = cls()
        self.history_from = image.history_from
        before = 0
        for decision in map(decision_of_row, itertools.chain(image.older, image.history)):
            in_history = decision.index >= image.history_from
            if not before < decision.index <= index:
                raise ImageError(
                    f'misplaced decision {decision.index} after {before} in a log of {index}'
                )
            if not in_history and decision.subject in self._by_subject:
                raise ImageError(f"'{decision.subject}' has two decisions in force")
            before = decision.index
            self._by_subject[decision.subject] = decision
            if in_history:
                self._history.append(decision)
                self._bytes += decision_bytes(decision)
        if len(self._history) != len(image.history) or len(self._history) > HISTORY_MAX:
            raise ImageError(f'a history of {len(image.history)} decisions is invalid')
        return self


def decision_bytes(decision: Decision) -> int:
    """Return the size that a decision counts against memory limits."""
    return DECISION_OVERHEAD_BYTES + len(decision.value) + 8 * len(decision.voters)


def decision_row(decision: Decision) -> DecisionRow:
    """Convert a decision to an image row."""
    return (
        decision.subject,
        decision.revision,
        decision.choice,
        decision.value,
        decision.confidence,
        int(decision.status),
        decision.index,
        decision.term,
        decision.proposer,
        decision.voters,
        decision.latency_s,
        decision.reason,
    )


def decision_of_row(row: DecisionRow) -> Decision:
    """
    Convert an image row to a decision.

    :raises ImageError: the status is invalid.
    """
    subject, revision, choice, value, confidence, status = row[:6]
    index, term, proposer, voters, latency_s, reason = row[6:]
    try:
        return Decision(
            subject,
            revision,
            choice,
            value,
            confidence,
            Level.COMMITTED,
            Status(status),
            index,
            term,
            proposer,
            voters,
            latency_s,
            reason,
            len(voters),
        )
    except ValueError as error:
        raise ImageError(str(error)) from error
