"""The decision log, which merges several robots' reports of one decision into one line."""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import dataclass, field
from itertools import count
import re

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.client.decision_watch.changes import is_fresh_first
from swarm_consensus.core.decide.values.revisions import has_numbers, revision_choice
from swarm_consensus.core.decide.values.types import Decision, Level
from swarm_consensus.views.values import DecisionLine

LINES_MAX = 200
# Reports of an expiry that are at most this far apart are about the same event.
SAME_EXPIRY_NS = 5 * SECOND

_Key = tuple[object, ...]


@dataclass(slots=True)
class _Entry:
    """A line; `waiting` has the robots on which an expiry still holds."""

    time_ns: int
    decision: Decision
    known_by: set[str] = field(default_factory=set)
    waiting: set[str] = field(default_factory=set)
    returned: bool = False


class DecisionLog:
    """The newest `LINES_MAX` decisions, expiries and returns, in time order."""

    def __init__(self) -> None:
        self._entries: OrderedDict[_Key, _Entry] = OrderedDict()
        # The keys of the expiries among the entries, by subject.
        self._expiries: dict[str, list[_Key]] = {}
        self._expiry_numbers = count()
        # Robots republish their log at boot; ignore decisions that were already evicted.
        self._forgotten_index = 0

    def tell(self, robot: str, decision: Decision, time_ns: int) -> None:
        """
        Add a decision published by a robot.

        :param time_ns: when the robot learned of it, in ns on its own clock.
        """
        if decision.expired:
            self._add_expiry(robot, decision, time_ns)
            return
        if decision.status.answered and self._add_if_return(robot, decision, time_ns):
            return
        committed = decision.level is Level.COMMITTED and decision.index > 0
        if committed and decision.index <= self._forgotten_index:
            return
        key: _Key
        if committed:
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
        self._get_or_add(key, decision, time_ns).known_by.add(robot)

    def _add_expiry(self, robot: str, decision: Decision, time_ns: int) -> None:
        def is_same_event(entry: _Entry) -> bool:
            if robot in entry.known_by:
                return robot in entry.waiting
            return entry.waiting == entry.known_by or abs(entry.time_ns - time_ns) <= SAME_EXPIRY_NS

        keys = self._expiries.setdefault(decision.subject, [])
        key = next((each for each in reversed(keys) if is_same_event(self._entries[each])), None)
        if key is None:
            key = ('expiry', next(self._expiry_numbers))
            keys.append(key)
        entry = self._get_or_add(key, decision, time_ns)
        if decision.revision > entry.decision.revision:
            entry.decision = decision
        entry.known_by.add(robot)
        entry.waiting.add(robot)

    def _add_if_return(self, robot: str, decision: Decision, time_ns: int) -> bool:
        """End the robot's expiry. If the answer is the expired one, add it and return True."""
        for key in self._expiries.get(decision.subject, ()):
            expiry = self._entries[key]
            if robot not in expiry.waiting:
                continue
            expiry.waiting.remove(robot)
            # A fused answer gets a line of its own anyway.
            if decision.level is Level.FUSED or is_fresh_first(decision):
                return False
            if (decision.index, decision.revision) != (
                expiry.decision.index,
                expiry.decision.revision,
            ):
                return False
            entry = self._get_or_add(('return', key), decision, time_ns)
            entry.returned = True
            entry.known_by.add(robot)
            return True
        return False

    def _get_or_add(self, key: _Key, decision: Decision, time_ns: int) -> _Entry:
        if key not in self._entries:
            self._entries[key] = _Entry(time_ns, decision)
            if len(self._entries) > LINES_MAX:
                self._evict_oldest()
        return self._entries[key]

    def _evict_oldest(self) -> None:
        key, gone = self._entries.popitem(last=False)
        subject = gone.decision.subject
        self._forgotten_index = max(self._forgotten_index, gone.decision.index)
        if gone.decision.expired:
            self._expiries[subject].remove(key)
            if not self._expiries[subject]:
                del self._expiries[subject]

    def look(self) -> tuple[DecisionLine, ...]:
        """Return the lines, newest last."""
        entries = sorted(
            self._entries.values(), key=lambda entry: (entry.time_ns, entry.decision.index)
        )
        known_by: dict[_Key, set[str]] = {}
        for number, entry in enumerate(entries):
            known_by.setdefault(_line(number, entry.decision), set()).update(entry.known_by)
        lines = []
        for number, entry in reversed(tuple(enumerate(entries))):
            # If several robots report the same, the last report provides the line.
            robots = known_by.pop(_line(number, entry.decision), None)
            if robots is not None:
                lines.append(
                    line_of(entry.decision, entry.time_ns, robots, returned=entry.returned)
                )
        return tuple(reversed(lines))


def _line(number: int, decision: Decision) -> tuple[object, ...]:
    """Return the key that merges undecided entries with the same reason into one line."""
    if decision.status.answered or decision.expired:
        return (number,)
    # Details in parentheses differ between robots.
    reason = re.sub(r' \([^()]*\)', '', decision.reason)
    return decision.subject, decision.level, decision.status, reason


def line_of(
    decision: Decision, time_ns: int, known_by: set[str], *, returned: bool = False
) -> DecisionLine:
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
        returned,
    )
