"""User questions with steps along relations, such as `near(object_17)`, then `on`."""

from __future__ import annotations

from collections.abc import Sequence
import re

from swarm_consensus.core.base.values import value
from swarm_consensus.features.mapping.recall.protocol.messages import NAME_MAX, RELATIONS, Query

STEPS_MAX = 8
# Steps from a memory's subject to its relation's target: `under(box)` is whatever the box is on.
INVERSES = {
    'under': 'on',
    'contains': 'in',
    'carries': 'carried_by',
    'has_part': 'part_of',
    'saw': 'seen_by',
}
STEPS = (*RELATIONS, *INVERSES, 'seen_after', 'seen_before')
_STEP = re.compile(r'([^(]*)(?:\((.*)\))?', re.DOTALL)


@value
class Step:
    """
    A step from a set of objects to related objects.

    :param name: one of STEPS.
    :param start: name or description of an object; '' uses the previous step's results.
    """

    name: str
    start: str = ''


@value
class Question:
    """
    A user's question.

    :param query: criteria for the memories at the last step.
    :param near: name or description of an object that the memories must be near.
    :param within_m: radius for `near`, here and in steps.
    :param robots: robots to query, except when resolving the starting point; () for all.
    :param stems: words of the query with their stems, for the sketches.
    """

    query: Query
    steps: tuple[Step, ...] = ()
    near: str = ''
    within_m: float = 5.0
    robots: tuple[str, ...] = ()
    stems: tuple[tuple[str, tuple[str, ...]], ...] = ()


def relation_name(text: str) -> str:
    """Normalize a relation or step name as typed by a user: `Carried by`, `part-of`."""
    return '_'.join(text.lower().replace('-', ' ').split())


def parse_steps(texts: Sequence[str]) -> tuple[Step, ...]:
    """
    Parse steps such as `near(object_17)` and `seen after`.

    :raises ValueError: the steps are invalid; the message gives the expected form.
    """
    if len(texts) > STEPS_MAX:
        raise ValueError(f'there are {len(texts)} steps, give up to {STEPS_MAX}')
    steps = []
    for text in texts:
        if len(text) > NAME_MAX:
            raise ValueError(f'a step has {len(text)} characters, give up to {NAME_MAX}')
        match = _STEP.fullmatch(text.strip())
        if match is None or relation_name(match[1]) not in STEPS:
            raise ValueError(
                f"'{text}' is no step; write NAME or NAME(thing), with one of {', '.join(STEPS)}"
            )
        steps.append(Step(relation_name(match[1]), (match[2] or '').strip()))
    if steps and not steps[0].start:
        raise ValueError(f'the first step must say where it starts: {steps[0].name}(object_17)')
    return tuple(steps)
