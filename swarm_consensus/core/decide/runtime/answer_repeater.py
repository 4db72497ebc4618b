"""
Tells the programs of a robot its present answers, and how long each remains valid.

While `RepeatAnswers` requests arrive, each step's decisions are told at once, and each request is
answered with a repeat. A repeat has a bounded size, so many answers take turns. An answer that can
expire is also repeated when half of its validity has passed. Nothing here is sent to other robots.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.answers.present_answers import (
    REPEAT_PERIOD_NS,
    SILENCE_NS_MAX,
    AnswersRepeated,
    PresentAnswer,
    RepeatAnswers,
    time_left_ns,
)
from swarm_consensus.core.decide.beliefs.messages import (
    DecisionMade,
    DecisionReadResponse,
    DecisionRepeated,
)
from swarm_consensus.core.decide.values.timers import SubjectTimers
from swarm_consensus.core.decide.values.types import Decision, Level, Status, is_proposed
from swarm_consensus.core.loop.interface.agreed_level import AgreedLevel
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature, ticks_until
from swarm_consensus.core.loop.values.events import Output

# The answers in one output, and in one turn.
ANSWERS_MAX = 100
# The bytes of proposed values in one turn, on average.
VALUE_BYTES_PER_TURN = 8_192
# The time between two turns while a new subscriber still lacks answers.
CATCH_UP_PERIOD_NS = 50 * MILLISECOND
# While a catch-up takes several turns, each also has the answers of this many recent reads.
READ_SUBJECTS_MAX = 10
# The subscribers are gone if no request arrives for this long; a fast simulation stretches periods.
LISTENING_NS = 60 * SECOND
# After a boot, a robot that finds no leader for this long tells what its own log holds.
LEADER_WAIT_NS = 3 * SECOND


class _Turns:
    """
    Goes round a changing set of subjects.

    :param subjects: returns the subjects of the next round.
    :ivar round_size: the number of subjects in this round.
    """

    def __init__(self, subjects: Callable[[], Iterable[str]]) -> None:
        self._subjects = subjects
        self.waiting: deque[str] = deque()
        self.round_size = 0

    def take_turn(self) -> Iterator[str]:
        """Yield the next subjects of this round, or of a new one."""
        if not self.waiting:
            self.waiting = deque(self._subjects())
            self.round_size = len(self.waiting)
        for _ in range(min(ANSWERS_MAX, len(self.waiting))):
            yield self.waiting.popleft()


class AnswerRepeater(Feature):
    """
    Runtime feature that makes the outputs `AnswersRepeated`.

    :param agreed: the level AGREED; None if no subject has it.
    """

    requests = (RepeatAnswers,)

    def __init__(self, core: Core, agreed: AgreedLevel | None) -> None:
        self._core = core
        self._coordinator = core.coordinator
        self._agreed = agreed
        self._listening_until_ns: int | None = None
        self._is_turn_due = False
        self._knows_log = False
        # When the validity that was last told ends, for the answers that can expire.
        self._told_until_ns: dict[str, int] = {}
        self._renewals = SubjectTimers()
        # Answers that can expire have turns of their own, so that no others delay them.
        self._expiring_turns = _Turns(self._told_until_ns.keys)
        self._all_turns = _Turns(self._decided_subjects)
        self._value_bytes_left = 0
        # The answers that a new subscriber still lacks, and the time of their next turn.
        self._lacking_count = 0
        self._catch_up_ns = 0
        # A watch begins with a read of its subject.
        self._read_subjects: deque[str] = deque(maxlen=READ_SUBJECTS_MAX)

    def handle(self, request: RepeatAnswers, now_ns: int, outputs: list[Output]) -> None:
        """Note that a repeat is due at the end of this step."""
        self._listening_until_ns = now_ns + LISTENING_NS
        self._is_turn_due = True
        if request.has_new_subscriber:
            self._begin_catch_up()

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the number of ticks until an answer must be told without a request."""
        if self._listening_until_ns is None:
            return NEVER
        tick_ns = self._core.config.tick_ns
        catch_up_ns = self._catch_up_ns if self._lacking_count else None
        return min(
            ticks_until(self._renewals.due_ns, now_ns, tick_ns),
            ticks_until(catch_up_ns, now_ns, tick_ns),
        )

    def tell(self, now_ns: int, outputs: list[Output]) -> None:
        """Add the answers that are due to the outputs of a step, whose ages refer to `now_ns`."""
        for output in outputs:
            if type(output) is DecisionReadResponse and len(output.decisions) == 1:
                subject = output.decisions[0].subject
                if subject not in self._read_subjects:
                    self._read_subjects.append(subject)
        if self._listening_until_ns is None:
            return
        if now_ns > self._listening_until_ns and not self._is_turn_due:
            self._stop()
            return
        answers = [
            self._promise(output.decision, now_ns, is_new=type(output) is not DecisionRepeated)
            for output in outputs
            if isinstance(output, DecisionMade) and self._may_tell(output.decision)
        ]
        if not self._knows_log and self._has_caught_up(now_ns):
            self._knows_log = True
            self._begin_catch_up()
        repeats = {each.decision.subject: each for each in self._due_repeats(now_ns)}
        answers += repeats.values()
        # An empty repeat lets subscribers measure their delay, and notice a restart.
        if answers or self._is_turn_due:
            outputs += self._as_outputs(answers, now_ns)
        self._is_turn_due = False

    def _stop(self) -> None:
        self._listening_until_ns = None
        self._told_until_ns.clear()
        self._renewals = SubjectTimers()
        self._expiring_turns.waiting.clear()
        self._all_turns.waiting.clear()
        self._lacking_count = 0

    def _as_outputs(self, answers: Sequence[PresentAnswer], now_ns: int) -> list[AnswersRepeated]:
        robot = self._core.config.robot
        incarnation = self._core.boot.incarnation
        parts = [answers[at : at + ANSWERS_MAX] for at in range(0, len(answers), ANSWERS_MAX)]
        return [
            AnswersRepeated(robot, incarnation, now_ns, tuple(part), self._all_turns.round_size)
            for part in parts or [()]
        ]

    # -- whose turn it is --------------------------------------------------------------------------

    def _decided_subjects(self) -> Collection[str]:
        agreed = () if self._agreed is None else self._agreed.subjects.decided
        return [*self._coordinator.fused.subjects, *agreed, *self._core.state.ledger.in_force]

    def _begin_catch_up(self) -> None:
        """Go once round all subjects quickly. The round goes on, so no subscriber starves one."""
        self._lacking_count = len(self._all_turns.waiting) + len(self._decided_subjects())

    def _due_repeats(self, now_ns: int) -> Iterator[PresentAnswer]:
        for subject in self._renewals.take_due(now_ns):
            told_until_ns = self._told_until_ns[subject]
            answer = self._repeat(subject, now_ns)
            # Without new evidence there is nothing to add; the ages differ only by rounding.
            if answer and self._told_until_ns.get(subject, 0) > told_until_ns + MILLISECOND:
                yield answer
        if self._is_turn_due:
            for subject in self._expiring_turns.take_turn():
                if answer := self._repeat(subject, now_ns):
                    yield answer
        if self._is_turn_due or (self._lacking_count and now_ns >= self._catch_up_ns):
            self._catch_up_ns = now_ns + CATCH_UP_PERIOD_NS
            if self._lacking_count > ANSWERS_MAX:
                yield from self._recently_read(now_ns)
            yield from self._take_turn_of_all(now_ns)

    def _recently_read(self, now_ns: int) -> Iterator[PresentAnswer]:
        for subject in self._read_subjects:
            answer = self._repeat(subject, now_ns)
            # A proposed value may be large, and its watch has it from the read.
            if answer and not is_proposed(answer.decision):
                yield answer

    def _take_turn_of_all(self, now_ns: int) -> Iterator[PresentAnswer]:
        debt_bytes = 0 if self._lacking_count else min(0, self._value_bytes_left)
        self._value_bytes_left = debt_bytes + VALUE_BYTES_PER_TURN
        if self._value_bytes_left <= 0:
            return
        count = 0
        for subject in self._all_turns.take_turn():
            count += 1
            if answer := self._repeat(subject, now_ns):
                yield answer
                self._value_bytes_left -= len(answer.decision.value)
                if self._value_bytes_left <= 0:
                    break
        self._lacking_count = max(0, self._lacking_count - count) if count else 0

    # -- one answer --------------------------------------------------------------------------------

    def _repeat(self, subject: str, now_ns: int) -> PresentAnswer | None:
        decision = self._coordinator.answer(subject, now_ns)
        if decision is None or not self._may_tell(decision):
            self._forget(subject)
            return None
        if decision.expired and self._coordinator.support.has_pending_expiry(subject):
            # A new decision waits for its evidence. It, or its expiry, is about to be published.
            self._forget(subject)
            return None
        return self._promise(decision, now_ns, is_new=False)

    def _promise(self, decision: Decision, now_ns: int, *, is_new: bool) -> PresentAnswer:
        """Return an answer with its validity, and plan its renewal."""
        subject = decision.subject
        valid_ns = self._valid_ns(decision)
        if valid_ns:
            self._told_until_ns[subject] = now_ns + valid_ns
            self._renewals.set(subject, now_ns + valid_ns // 2 + 1)
        elif decision.revision and decision.status is not Status.REFUSED:
            self._forget(subject)
        return PresentAnswer(decision, valid_ns, is_new)

    def _forget(self, subject: str) -> None:
        self._told_until_ns.pop(subject, None)
        self._renewals.cancel(subject)

    def _valid_ns(self, decision: Decision) -> int | None:
        left_ns = time_left_ns(decision, self._coordinator.policy(decision.subject))
        if left_ns is None:
            return None
        # Each further turn in a round adds its period, twice, since half the validity is reserve.
        further_turns = len(self._told_until_ns) // ANSWERS_MAX
        return min(left_ns, SILENCE_NS_MAX + 2 * further_turns * REPEAT_PERIOD_NS)

    def _may_tell(self, decision: Decision) -> bool:
        """Return False for a decision of a log that is halted, or still being applied."""
        if decision.level is not Level.COMMITTED or not decision.revision:
            return True
        return self._knows_log and not self._core.log_members.halt_reason

    def _has_caught_up(self, now_ns: int) -> bool:
        raft = self._core.raft
        state = self._core.state
        if not raft.leader:
            return now_ns - self._core.boot.time_ns >= LEADER_WAIT_NS
        return state.term == raft.term and state.index >= raft.leader_commit
