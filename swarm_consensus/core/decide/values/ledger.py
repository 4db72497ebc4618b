"""
Ledger of decisions, by subject and in log order. Equal logs give equal ledgers.

The current decision of a subject stays until the log forgets it (`keep`). A full ledger refuses new
subjects. The history is bounded, includes forgotten decisions, and records the log index from which
it is complete.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Mapping, Sequence
import heapq
import itertools
from operator import attrgetter
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.images import ImageError, RowMaker, rows_now
from swarm_consensus.core.base.reasons import OTHER_REVISION
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.decide.values.types import (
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
# Limits of the decisions in force, likewise. A state from before format 29 may exceed them.
SUBJECTS_MAX = 200_000
IN_FORCE_BYTES_MAX = 32 << 20
FULL_FIX = 'set `keep` for the subjects that have instances, or use fewer subjects'
# Bytes of a row in addition to its texts and its value.
_ROW_BYTES = 40
# In the image of the history, the reason of a forgotten decision; that of all others is empty.
_FORGOTTEN = 'forgotten'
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

    :ivar history_from: log index from which `history_page` returns every decision.
    :ivar is_limited: whether `apply` enforces `capacity_problem`; see `ApplyRules`.
    :ivar _history: decisions in log order, starting at `_start`.
    :ivar _older: the decisions in force that precede the history, in log order.
    :ivar _forgotten: log indexes of the forgotten decisions in the history.
    """

    def __init__(self) -> None:
        self.history_from = 1
        self._by_subject: dict[str, Decision] = {}
        self._history: list[Decision] = []
        self._start = 0
        self._bytes = 0
        self.is_limited = False
        self._older: dict[str, Decision] = {}
        self._forgotten: set[int] = set()
        self._in_force_bytes = 0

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

    def in_force_after(self, index: int) -> Sequence[Decision]:
        """Return the current decisions with a higher log index, in log order."""
        if self._history and self._history[-1].index <= index:
            return ()
        low = bisect_left(self._history, index + 1, lo=self._start, key=attrgetter('index'))
        older = self._older.values() if index + 1 < self.history_from else ()
        return [
            decision
            for decision in itertools.chain(older, self._history[low:])
            if decision.index > index and self._by_subject.get(decision.subject) is decision
        ]

    @property
    def is_full(self) -> bool:
        """Whether the decisions in force have reached one of their limits."""
        return len(self._by_subject) >= SUBJECTS_MAX or self._in_force_bytes >= IN_FORCE_BYTES_MAX

    @property
    def used_fraction(self) -> float:
        """The used share of the nearer limit."""
        return max(len(self._by_subject) / SUBJECTS_MAX, self._in_force_bytes / IN_FORCE_BYTES_MAX)

    @property
    def usage_text(self) -> str:
        """The use of both limits. Outcomes store this text, so it must not change."""
        return (
            f'the committed decisions take {len(self._by_subject)} of {SUBJECTS_MAX} subjects and '
            f'{self._in_force_bytes >> 20} of {IN_FORCE_BYTES_MAX >> 20} MiB'
        )

    def is_addition(self, command: Command) -> bool:
        """Return whether a command has a new subject, or a larger value than the current one."""
        current = self._by_subject.get(command.subject)
        return current is None or len(command.value) > len(current.value)

    def capacity_problem(self, command: Command) -> str:
        """Return why there is no room for a command, or ''. A change of label always has room."""
        if not self.is_full or not self.is_addition(command):
            return ''
        if command.subject in self._by_subject and self._in_force_bytes < IN_FORCE_BYTES_MAX:
            return ''
        return f'no room for this decision: {self.usage_text}; {FULL_FIX}'

    def forget(self, subject: str, index: int) -> bool:
        """Remove a subject's decision if it is that of a log index; return whether it was."""
        current = self._by_subject.get(subject)
        if current is None or current.index != index:
            return False
        del self._by_subject[subject]
        self._in_force_bytes -= _row_bytes(current)
        if self._older.pop(subject, None) is None:
            self._forgotten.add(index)
        return True

    def revision(self, subject: str) -> int:
        """Return the revision of a subject, or 0 if it is undecided."""
        decision = self._by_subject.get(subject)
        return 0 if decision is None else decision.revision

    def history_page(
        self, from_index: int, count_max: int, value_bytes_max: int
    ) -> Sequence[Decision]:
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
            reason = OTHER_REVISION.format(
                subject=command.subject, revision=revision, expected=command.expected_revision
            )
            return self.refusal_response(command, reason), False
        if self.is_limited and (reason := self.capacity_problem(command)):
            return self.refusal_response(command, reason), False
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
        self._put(decision)
        self._history.append(decision)
        self._bytes += decision_bytes(decision)
        while (count := len(self._history) - self._start) > 1 and (
            count > HISTORY_MAX or self._bytes > HISTORY_BYTES_MAX
        ):
            self._drop_oldest()
        return decision, True

    def refusal_response(self, command: Command, reason: str) -> Decision:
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

    def _put(self, decision: Decision) -> None:
        before = self._by_subject.get(decision.subject)
        if before is not None:
            self._in_force_bytes -= _row_bytes(before)
            self._older.pop(decision.subject, None)
        self._by_subject[decision.subject] = decision
        self._in_force_bytes += _row_bytes(decision)

    def _drop_oldest(self) -> None:
        oldest = self._history[self._start]
        if self._by_subject.get(oldest.subject) is oldest:
            self._older[oldest.subject] = oldest
        self._forgotten.discard(oldest.index)
        self._bytes -= decision_bytes(oldest)
        self.history_from = oldest.index + 1
        self._history[self._start] = _DROPPED
        self._start += 1
        if self._start >= _SLACK:
            del self._history[: self._start]
            self._start = 0

    # -- images -----------------------------------------------------------------------------------

    def image(self, rows: RowMaker = rows_now) -> LedgerImage:
        """Return an image of the ledger."""
        history = [
            replace(decision, reason=_FORGOTTEN) if decision.index in self._forgotten else decision
            for decision in self._history[self._start :]
        ]
        older = rows(decision_row, self._older.values())
        return LedgerImage(self.history_from, older, rows(decision_row, history))

    @classmethod
    def from_image(cls, image: LedgerImage, index: int) -> Ledger:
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
            self._restore(decision, in_history=in_history)
        if len(self._history) != len(image.history) or len(self._history) > HISTORY_MAX:
            raise ImageError(f'a history of {len(image.history)} decisions is invalid')
        return self

    def _restore(self, decision: Decision, *, in_history: bool) -> None:
        self._put(decision)
        if not in_history:
            self._older[decision.subject] = decision
            return
        if decision.reason == _FORGOTTEN:
            self.forget(decision.subject, decision.index)
            decision = replace(decision, reason='')
        self._history.append(decision)
        self._bytes += decision_bytes(decision)


def _row_bytes(decision: Decision) -> int:
    """Return about the size of a decision in a snapshot."""
    texts = ' '.join((decision.subject, decision.choice, decision.proposer, *decision.voters))
    return _ROW_BYTES + len(texts.encode()) + len(decision.value)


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
            value=value,
            confidence=confidence,
            level=Level.COMMITTED,
            status=Status(status),
            index=index,
            term=term,
            proposer=proposer,
            voters=voters,
            latency_s=latency_s,
            reason=reason,
            robots=len(voters),
        )
    except ValueError as error:
        raise ImageError(str(error)) from error
