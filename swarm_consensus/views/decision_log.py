"""The decision log, which merges several robots' reports of one decision into one line."""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import dataclass, field
import re

from swarm_consensus.core.client.decision_watch.changes import is_fresh_first
from swarm_consensus.core.decide.values.revisions import has_numbers, revision_choice
from swarm_consensus.core.decide.values.types import Decision, Level
from swarm_consensus.views.values import DecisionLine

LINES_MAX = 200


@dataclass(slots=True)
class _Entry:
    time_ns: int
    decision: Decision
    known_by: set[str] = field(default_factory=set)


class DecisionLog:
    """The newest `LINES_MAX` decisions, in time order, and the expiries that still hold."""

    def __init__(self) -> None:
        self._entries: OrderedDict[tuple[object, ...], _Entry] = OrderedDict()
        # Robots republish their log at boot; ignore decisions that were already evicted.
        self._forgotten_index = 0

    def tell(self, robot: str, decision: Decision, time_ns: int) -> None:
        """
        Add a decision published by a robot.

        :param time_ns: when the robot learned of it, in ns on its own clock.
        """
        expiry_key = ('expiry', decision.subject)
        if decision.status.answered or decision.expired:
            self._withdraw(robot, expiry_key)
        is_in_log = decision.level is Level.COMMITTED and decision.index > 0
        committed = is_in_log and not decision.expired
        if committed and decision.index <= self._forgotten_index:
            return
        key: tuple[object, ...]
        if decision.expired:
            key = expiry_key
        elif committed:
            key = (decision.level, decision.index)
        elif decision.level is Level.AGREED and decision.status.answered:
            key = (decision.level, decision.subject, decision.revision, revision_choice(decision))
            known = self._entries.get(key)
            if known is not None and robot in known.known_by and is_fresh_first(decision):
                # The instance was forgotten, and is decided again.
                del self._entries[key]
        elif has_numbers(decision):
            # The line of a fused revision keeps its time and numbers when they are updated.
            key = (robot, decision.subject, decision.revision, revision_choice(decision))
        else:
            # Fused decisions and reports of no decision are specific to each robot.
            key = (robot, decision.level, decision.subject, decision.revision, decision.status)
            self._entries.pop(key, None)
        entry = self._entries.get(key)
        if entry is None:
            entry = self._entries[key] = _Entry(time_ns, decision)
            if len(self._entries) > LINES_MAX:
                _, gone = self._entries.popitem(last=False)
                self._forgotten_index = max(self._forgotten_index, gone.decision.index)
        elif decision.expired:
            entry.time_ns = time_ns
            entry.decision = decision
        entry.known_by.add(robot)

    def _withdraw(self, robot: str, key: tuple[object, ...]) -> None:
        entry = self._entries.get(key)
        if entry is not None:
            entry.known_by.discard(robot)
            if not entry.known_by:
                del self._entries[key]

    def look(self) -> tuple[DecisionLine, ...]:
        """Return the lines, newest last."""
        entries = sorted(
            self._entries.values(), key=lambda entry: (entry.time_ns, entry.decision.index)
        )
        known_by: dict[tuple[object, ...], set[str]] = {}
        for number, entry in enumerate(entries):
            known_by.setdefault(_line(number, entry.decision), set()).update(entry.known_by)
        lines = []
        for number, entry in reversed(tuple(enumerate(entries))):
            # If several robots report the same, the last report provides the line.
            robots = known_by.pop(_line(number, entry.decision), None)
            if robots is not None:
                lines.append(line_of(entry.decision, entry.time_ns, robots))
        return tuple(reversed(lines))


def _line(number: int, decision: Decision) -> tuple[object, ...]:
    """Return the key that merges undecided entries with the same reason into one line."""
    if decision.status.answered:
        return (number,)
    # Details in parentheses differ between robots.
    reason = re.sub(r' \([^()]*\)', '', decision.reason)
    return decision.subject, decision.level, decision.status, reason


def line_of(decision: Decision, time_ns: int, known_by: set[str]) -> DecisionLine:
    """Return a decision as a line of the decision log."""
    return DecisionLine(
        time_ns,
        decision.subject,
        decision.choice,
        decision.revision,
        decision.confidence,
        decision.level.name.lower(),
        decision.status.name,
        decision.index,
        decision.term,
        decision.proposer,
        decision.voters,
        decision.latency_s,
        decision.reason,
        tuple(sorted(known_by)),
    )
