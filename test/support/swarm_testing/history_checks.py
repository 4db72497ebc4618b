"""
Checks a recorded history of changing calls against the effects found afterwards.

Every operation leaves a mark of its own (a key or a record), so its effects can be counted. The
checker imports nothing from the package that it judges.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

LOST = 'acknowledged but lost'
TWICE = 'applied twice'
REFUSED = 'refused but applied'
UNASKED = 'applied but never requested'
COUNTER = 'wrong counter'


@dataclass(frozen=True, slots=True)
class Reply:
    """
    The result of one call.

    :ivar status: DECIDED, REFUSED, NO_QUORUM or UNKNOWN.
    :ivar position: log index or stream offset of an acknowledged change; None if not reported.
    :ivar conflict: whether the store evaluated the request and a precondition failed.
    """

    status: str
    reason: str = ''
    position: int | None = None
    conflict: bool = False


@dataclass(slots=True)
class Operation:
    """One change, with the results of its first call and of each repetition of its id."""

    name: str
    replies: list[Reply] = field(default_factory=list)

    @property
    def acknowledged(self) -> bool:
        return any(reply.status == 'DECIDED' for reply in self.replies)

    @property
    def refused(self) -> bool:
        """
        Whether the replies rule out any effect.

        A refused repetition, for example of an expired id, says nothing about an earlier call. A
        conflict does, because it is the stored outcome of the id.
        """
        return any(reply.conflict for reply in self.replies) or (
            bool(self.replies)
            and all(reply.status in ('REFUSED', 'NO_QUORUM') for reply in self.replies)
        )


@dataclass(frozen=True, slots=True)
class Effect:
    """How often an operation was applied, and the log index or stream offset of the last time."""

    count: int
    position: int


@dataclass(frozen=True, slots=True)
class Violation:
    rule: str
    text: str


def check_operations(
    operations: Sequence[Operation], effects: Mapping[str, Effect]
) -> list[Violation]:
    """
    Return the operations whose replies contradict their effects.

    :param effects: the effects by operation name; an operation without any is missing.
    """
    names = {operation.name for operation in operations}
    found = [Violation(UNASKED, name) for name in effects if name not in names]
    for operation in operations:
        effect = effects.get(operation.name)
        found += [Violation(rule, f'{operation}: {effect}') for rule in _broken(operation, effect)]
    return found


def _broken(operation: Operation, effect: Effect | None) -> Iterable[str]:
    if effect is None:
        if operation.acknowledged:
            yield LOST
        return
    if effect.count > 1:
        yield TWICE
    elif any(reply.position not in (None, effect.position) for reply in operation.replies):
        # The acknowledged change is gone, and a repetition has taken its place.
        yield LOST
    if operation.refused:
        yield REFUSED


def check_counter(value: int, increments: Mapping[str, int]) -> list[Violation]:
    """
    Check that the increments of a counter produced each number up to its value once.

    :param increments: the number that each applied increment wrote, by operation name.
    """
    written, expected = Counter(increments.values()), Counter(range(1, value + 1))
    if written == expected:
        return []
    missing, extra = sorted(expected - written), sorted(written - expected)
    return [Violation(COUNTER, f'value {value}, missing {missing}, extra {extra}')]


def summary(violations: Sequence[Violation]) -> str:
    """Return the number of violations of each rule, with the first few."""
    lines = []
    for rule, count in Counter(each.rule for each in violations).items():
        lines.append(f'{count} x {rule}')
        lines += [f'  {each.text}' for each in violations if each.rule == rule][:5]
    return '\n'.join(lines)
